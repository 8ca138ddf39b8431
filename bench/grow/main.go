// Command grow measures how the cost of creating, growing and deleting topics
// grows with their number: CPU seconds of a whole cluster in one process
// (zkcontroller dev), for ten times as many partitions each time.
//
// It starts dev anew for each measurement, which runs this command again as its
// client, so that the client's own work does not count. What follows a request
// (deletion, brokers that catch up) counts to the phase that caused it: a phase
// ends when the process has come to rest.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
)

// phases of a measurement.
const (
	creating = iota
	growing
	deleting
	phases
)

var phaseNames = [phases]string{"create", "grow", "delete"}

// shape is how the partitions of a measurement are asked for.
type shape struct {
	name     string
	topics   func(partitions int) int
	together int // topics in one request
}

var shapes = []shape{
	{"one-by-one", func(n int) int { return n / 10 }, 1},
	{"together", func(n int) int { return n / 10 }, 500},
	{"four-topics", func(int) int { return 4 }, 1}, // one of 100 000 partitions does not fit into a znode
}

// result is what one cluster took.
type result struct {
	CPU     [phases]float64 // seconds
	Wall    [phases]float64
	Highest int // MB resident at most
}

type options struct {
	program  string
	sizes    []int
	rounds   int
	replicas int
	brokers  int
	flags    []string
	profile  string // what the names of profiles begin with
	seconds  int    // that a profile takes
	admin    string // where it is asked for
	shape    string
	size     int
}

func main() {
	var o options
	sizes := flag.String("sizes", "1000,10000,100000", "partitions, each ten times the one before")
	only := flag.String("shapes", "one-by-one,together,four-topics", "how topics are asked for")
	flags := flag.String("flags", "", "more flags of dev, with blanks between")
	flag.StringVar(&o.program, "zkcontroller", "bin/zkcontroller", "the program")
	flag.IntVar(&o.rounds, "rounds", 3, "measurements of each size below 100000; the median counts")
	flag.IntVar(&o.replicas, "replicas", 1, "of each partition")
	flag.IntVar(&o.brokers, "brokers", 3, "how many")
	flag.StringVar(&o.profile, "profile", "", "write a CPU profile of each phase to a file whose name begins so")
	flag.IntVar(&o.seconds, "seconds", 20, "that a profile takes; a phase lasts as long")
	flag.StringVar(&o.admin, "admin", "127.0.0.1:21510", "where dev gives profiles")
	flag.StringVar(&o.shape, "client", "", "of one measurement; set by this command itself")
	flag.IntVar(&o.size, "size", 0, "of one measurement")
	flag.Parse()
	o.flags = strings.Fields(*flags)
	err := func() error {
		if o.shape != "" {
			return client(context.Background(), o)
		}
		for _, s := range strings.Split(*sizes, ",") {
			n, err := strconv.Atoi(s)
			if err != nil || n < 20 {
				return fmt.Errorf("-sizes %s: numbers from 20 on are wanted, with commas between", *sizes)
			}
			o.sizes = append(o.sizes, n)
		}
		return table(o, strings.Split(*only, ","))
	}()
	if err != nil {
		fmt.Fprintln(os.Stderr, "grow:", err)
		os.Exit(1)
	}
}

// maxGrowth is how much more one partition may cost at the next size: 13 times the
// CPU for 10 times the partitions.
const maxGrowth = 1.3

// table measures all sizes of all shapes and prints seconds and ratios. It fails at
// the end if a ratio is too high.
func table(o options, names []string) error {
	fmt.Printf("%-11s %-7s %10s %9s %7s %9s %9s\n", "shape", "phase", "partitions", "CPU s", "ratio", "wall s", "MB most")
	var steep []error
	for _, name := range names {
		var last result
		for i, size := range o.sizes {
			o.shape, o.size = name, size
			r, err := median(o)
			if err != nil {
				return fmt.Errorf("%s, %d partitions: %w", name, size, err)
			}
			for p := range phases {
				ratio := ""
				if i > 0 {
					ratio = fmt.Sprintf("%.1f", r.CPU[p]/last.CPU[p])
					if most := maxGrowth * float64(size) / float64(o.sizes[i-1]); r.CPU[p] > most*last.CPU[p] {
						steep = append(steep, fmt.Errorf("%s, %s, %d partitions: ratio %s is above %.1f", name, phaseNames[p], size, ratio, most))
					}
				}
				fmt.Printf("%-11s %-7s %10d %9.3f %7s %9.1f %9d\n", name, phaseNames[p], size, r.CPU[p], ratio, r.Wall[p], r.Highest)
			}
			last = r
		}
	}
	return errors.Join(steep...)
}

// median measures some times; large sizes once.
func median(o options) (result, error) {
	rounds := o.rounds
	if o.size >= 100_000 {
		rounds = 1
	}
	var all []result
	for range rounds {
		r, err := measure(o)
		if err != nil {
			return result{}, err
		}
		all = append(all, r)
	}
	var m result
	for p := range phases {
		slices.SortFunc(all, func(a, b result) int { return int(1e6 * (a.CPU[p] - b.CPU[p])) })
		m.CPU[p], m.Wall[p] = all[len(all)/2].CPU[p], all[len(all)/2].Wall[p]
		m.Highest = max(m.Highest, all[len(all)-1].Highest)
	}
	return m, nil
}

// measure runs a cluster with this command as its client.
func measure(o options) (result, error) {
	self, err := os.Executable()
	if err != nil {
		return result{}, err
	}
	out, err := os.CreateTemp("", "grow-*.json")
	if err != nil {
		return result{}, err
	}
	defer os.Remove(out.Name())
	defer out.Close()
	args := append([]string{"dev", "--brokers", strconv.Itoa(o.brokers)}, o.flags...)
	if o.profile != "" {
		args = append(args, "--admin", o.admin)
	}
	args = append(args, "--", self, "-client", o.shape, "-size", strconv.Itoa(o.size), "-replicas", strconv.Itoa(o.replicas), "-profile", o.profile,
		"-seconds", strconv.Itoa(o.seconds), "-admin", o.admin)
	cmd := exec.Command(o.program, args...)
	cmd.Env = append(os.Environ(), "GROW_RESULT="+out.Name())
	var said strings.Builder
	cmd.Stdout, cmd.Stderr = &said, &said
	if err := cmd.Run(); err != nil {
		return result{}, fmt.Errorf("%w: %s", err, strings.TrimSpace(said.String()))
	}
	var r result
	text, err := os.ReadFile(out.Name())
	return r, errors.Join(err, json.Unmarshal(text, &r))
}
