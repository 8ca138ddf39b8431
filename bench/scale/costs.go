package main

import "time"

// costs are the times of what the simulation leaves out. BenchmarkCosts measures them.
type costs struct {
	call        time.Duration // one round trip to ZooKeeper
	read, write time.Duration // one znode of many
	request     time.Duration // an empty control request
	megabyte    time.Duration // of metadata, sent over loopback and decoded
}

// measured are the costs with Apache ZooKeeper, over loopback and without fsync, from:
//
//	REQUIRE_REAL=java TEST_ZOOKEEPER=apache go test -run '^$' -bench Costs ./bench/scale
var measured = costs{
	call:     350 * time.Microsecond,
	read:     3400 * time.Nanosecond,
	write:    13500 * time.Nanosecond,
	request:  45 * time.Microsecond,
	megabyte: 11200 * time.Microsecond,
}
