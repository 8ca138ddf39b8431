package main

import "time"

// costs are the times of what the simulation leaves out. BenchmarkCosts measures them.
type costs struct {
	call        time.Duration // one round trip to ZooKeeper
	read, write time.Duration // one znode of many
	request     time.Duration // an empty control request
	megabyte    time.Duration // of metadata, sent over loopback and decoded
}

// measured are the costs of docs/scale.md, with Apache ZooKeeper.
var measured = costs{
	call:     200 * time.Microsecond,
	read:     2000 * time.Nanosecond,
	write:    10000 * time.Nanosecond,
	request:  40 * time.Microsecond,
	megabyte: 5 * time.Millisecond,
}
