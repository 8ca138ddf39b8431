// Command scale simulates a cluster that is too large to start, and holds what it counts against
// the default limits of ZooKeeper and Kafka (bench/README.md).
//
// The real controller runs on the ZooKeeper of package sim, and its requests are really encoded.
// Brokers only take time and answer. The virtual clock advances by the time that the controller's
// own code takes here, and by unit costs for everything that it would wait for. So counts and sizes
// are the same in every run, while times need an idle machine.
//
// Each broker has one request in flight, and all share the controller's link equally. The model leaves
// out an ensemble's quorum and disks, TLS, pings on the link, the brokers' logs, and the merging of queued
// requests. A returning broker catches up with all leaders at once, which is the cheapest case.
// The sizes at which a limit is reached are extrapolated in proportion.
//
// With -brokers 10 -topics 1000 -restarts 10 -gigabits 0, the times are within a factor of two of those
// of "SCALE=0.1 bench/million.sh". The model of the link has not been compared with a real network.
package main

import (
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"time"
)

type options struct {
	brokers, topics, partitions int
	restarts                    int
	gigabits                    float64
	piece                       int
	timeout                     time.Duration
	costs                       costs
}

func main() {
	o := options{costs: measured}
	flag.IntVar(&o.brokers, "brokers", 1000, "number of brokers")
	flag.IntVar(&o.topics, "topics", 50_000, "number of topics")
	flag.IntVar(&o.partitions, "partitions", 100, "partitions per topic, of three replicas each")
	flag.IntVar(&o.restarts, "restarts", 2, "brokers that the rolling restart covers")
	flag.Float64Var(&o.gigabits, "gigabits", 10, "speed of the controller's link; 0 puts the brokers on its machine")
	flag.IntVar(&o.piece, "piece", socketRequestMaxBytes, "bytes above which an UpdateMetadata is divided")
	flag.DurationVar(&o.timeout, "timeout", requestTimeout, "time for the first attempt at a control request")
	flag.DurationVar(&o.costs.call, "call", o.costs.call, "cost of one round trip to ZooKeeper")
	flag.DurationVar(&o.costs.read, "read", o.costs.read, "cost of reading one znode of many")
	flag.DurationVar(&o.costs.write, "write", o.costs.write, "cost of writing one znode of many")
	flag.DurationVar(&o.costs.request, "request", o.costs.request, "cost of an empty control request")
	flag.DurationVar(&o.costs.megabyte, "megabyte", o.costs.megabyte, "cost of receiving and decoding a megabyte of metadata")
	memory := flag.Int64("memory", 9000, "megabytes at which garbage is collected sooner")
	flag.Parse()
	debug.SetMemoryLimit(*memory * 1e6)
	r, err := simulate(o)
	if err == nil {
		err = r.print(os.Stdout)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "scale:", err)
		os.Exit(1)
	}
}
