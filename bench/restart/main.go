//go:build unix

// Command restart measures how long zkcontroller dev takes to serve again from its --data-dir.
//
// A restart lasts from the start of the process until a client has seen every partition with a
// full ISR, and has got the right end offset from its leader. The files are in the page cache.
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"
)

type options struct {
	program string
	dir     string
	port    int
	topics  int
	each    int // partitions of a topic
	records int // of a partition
	rounds  int
	profile string
}

const replicas = 3

func main() {
	var o options
	flag.StringVar(&o.program, "zkcontroller", "bin/zkcontroller", "path of the zkcontroller binary")
	flag.StringVar(&o.dir, "dir", "", "data directory, which is kept and may be used again (default: a temporary one)")
	flag.IntVar(&o.port, "port", 32200, "first of four ports")
	flag.IntVar(&o.topics, "topics", 100, "number of topics")
	flag.IntVar(&o.each, "partitions", 100, "partitions of each topic")
	flag.IntVar(&o.records, "records", 4, "records of 1 KiB in each partition")
	flag.IntVar(&o.rounds, "rounds", 3, "restarts of each kind; the median counts")
	flag.StringVar(&o.profile, "profile", "3.9", "Kafka release to emulate")
	flag.Parse()
	if o.rounds < 1 || o.each < 1 {
		fmt.Fprintln(os.Stderr, "restart: -rounds and -partitions must be at least 1")
		os.Exit(2)
	}
	if err := run(context.Background(), o); err != nil {
		fmt.Fprintln(os.Stderr, "restart:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options) (err error) {
	if o.dir == "" {
		if o.dir, err = os.MkdirTemp("", "restart-*"); err != nil {
			return err
		}
		defer os.RemoveAll(o.dir)
	}
	if made, _ := os.ReadDir(o.dir); len(made) == 0 {
		if err := fill(ctx, o); err != nil {
			return fmt.Errorf("make the data: %w", err)
		}
	}
	fmt.Printf("%d partitions of %d replicas, %d records in each\n", o.topics*o.each, replicas, o.records)
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		if err := measure(ctx, o, signal); err != nil {
			return err
		}
	}
	return nil
}

// measure prints the medians of the restarts after a signal, and of the floor.
func measure(ctx context.Context, o options, signal syscall.Signal) error {
	if _, err := cycle(ctx, o, signal); err != nil { // leaves the files as that signal does
		return err
	}
	var all []timing
	var floors []time.Duration
	for range o.rounds {
		t, err := cycle(ctx, o, signal)
		if err != nil {
			return err
		}
		took, err := floor(o.dir)
		if err != nil {
			return fmt.Errorf("floor: %w", err)
		}
		all, floors = append(all, t), append(floors, took)
	}
	slices.Sort(floors)
	slices.SortFunc(all, func(a, b timing) int { return cmp.Compare(a.serves, b.serves) })
	t := all[len(all)/2]
	fmt.Printf("%-10s serves after %.2f s (%.2f to %.2f), ready after %.2f s, floor %.2f s; stops in %.2f s; %.2f CPU s in all\n",
		signal, t.serves.Seconds(), all[0].serves.Seconds(), all[len(all)-1].serves.Seconds(), t.ready.Seconds(),
		floors[len(floors)/2].Seconds(), t.stops.Seconds(), t.cpu.Seconds())
	return nil
}

// timing is one run of dev.
type timing struct {
	ready, serves time.Duration // since its start
	stops         time.Duration // since the signal
	cpu           time.Duration
}

// cycle starts dev, checks that it serves, and ends it with a signal.
func cycle(ctx context.Context, o options, signal syscall.Signal) (t timing, err error) {
	began := time.Now()
	d, err := startDev(o)
	if err != nil {
		return t, err
	}
	t.ready = time.Since(began)
	err = verify(ctx, o)
	t.serves = time.Since(began)
	err = cmp.Or(err, d.stop(signal))
	t.stops = time.Since(began) - t.serves
	t.cpu = d.ProcessState.UserTime() + d.ProcessState.SystemTime()
	return t, err
}
