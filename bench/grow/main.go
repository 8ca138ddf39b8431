// Command grow measures how the cost of creating, expanding and deleting topics scales with the
// number of partitions, in CPU seconds of zkcontroller dev.
//
// Each measurement starts a new dev process, which runs this command as its client, so the client's
// work is not counted. A phase lasts until dev is idle and thus includes background work.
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

// The phases of a measurement.
const (
	creating = iota
	growing
	deleting
	phases
)

var phaseNames = [phases]string{"create", "grow", "delete"}

// shape describes how the partitions are divided into topics and requests.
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

// result is one measurement.
type result struct {
	CPU     [phases]float64 // seconds
	Wall    [phases]float64
	Highest int // peak resident MB
}

type options struct {
	program  string
	sizes    []int
	rounds   int
	replicas int
	brokers  int
	flags    []string
	profile  string // file name prefix
	seconds  int    // duration of a profile
	admin    string // address of the pprof endpoint
	shape    string
	size     int
}

func main() {
	var o options
	sizes := flag.String("sizes", "1000,10000,100000", "partitions, each ten times the one before")
	only := flag.String("shapes", "one-by-one,together,four-topics", "how partitions are divided into topics and requests")
	flags := flag.String("flags", "", "additional flags for dev, space-separated")
	flag.StringVar(&o.program, "zkcontroller", "bin/zkcontroller", "path of the zkcontroller binary")
	flag.IntVar(&o.rounds, "rounds", 3, "measurements of each size below 100000; the median counts")
	flag.IntVar(&o.replicas, "replicas", 1, "replication factor")
	flag.IntVar(&o.brokers, "brokers", 3, "number of brokers")
	flag.StringVar(&o.profile, "profile", "", "write a CPU profile of each phase to a file with this prefix")
	flag.IntVar(&o.seconds, "seconds", 20, "duration of each profile")
	flag.StringVar(&o.admin, "admin", "127.0.0.1:21510", "admin address of dev, for profiles")
	flag.StringVar(&o.shape, "client", "", "internal: shape of one measurement")
	flag.IntVar(&o.size, "size", 0, "internal: size of one measurement")
	flag.Parse()
	o.flags = strings.Fields(*flags)
	err := func() error {
		if o.shape != "" {
			return client(context.Background(), o)
		}
		for _, s := range strings.Split(*sizes, ",") {
			n, err := strconv.Atoi(s)
			if err != nil || n < 20 {
				return fmt.Errorf("-sizes %s: want comma-separated numbers of at least 20", *sizes)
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
	fmt.Printf("%-11s %-7s %10s %9s %7s %9s %9s\n", "shape", "phase", "partitions", "CPU s", "ratio", "wall s", "peak MB")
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

// median returns the median of o.rounds measurements. Large sizes are measured once.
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
	var output strings.Builder
	cmd.Stdout, cmd.Stderr = &output, &output
	if err := cmd.Run(); err != nil {
		return result{}, fmt.Errorf("%w: %s", err, strings.TrimSpace(output.String()))
	}
	var r result
	text, err := os.ReadFile(out.Name())
	return r, errors.Join(err, json.Unmarshal(text, &r))
}
