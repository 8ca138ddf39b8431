//go:build linux

// Command grow runs each command, admin request, watcher and dashboard route with N partitions and
// with 10 N, and prints how CPU time and peak memory grow, in the command and in the server.
//
// It exits with 1 if something grows more than 15 times, and with 2 if a case fails.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

const (
	factor    = 10
	maxGrowth = 15
	// resolution is the least CPU time that a growth is based on. Below it, one timer of an idle
	// server would decide the result.
	resolution = 5 * time.Millisecond
)

// shape divides the partitions into topics.
type shape struct {
	name   string
	topics func(partitions int) int
}

var shapes = []shape{
	{"small", func(partitions int) int { return partitions }},
	{"large", func(int) int { return 4 }},
}

type options struct {
	program string
	size    int
	names   string
	pattern *regexp.Regexp
	rounds  int
}

func main() {
	var o options
	flag.StringVar(&o.program, "zkcontroller", "bin/zkcontroller", "path of the program")
	flag.IntVar(&o.size, "n", 1000, "partitions of the smaller cluster")
	flag.StringVar(&o.names, "names", "topic-%d", "the topics' names, with a verb for their number")
	flag.IntVar(&o.rounds, "rounds", 1, "clusters of each size; the lowest cost counts")
	pattern := flag.String("run", "", "only the cases whose SHAPE/SCRIPT/NAME matches this regular expression")
	flag.Parse()

	var err error
	o.pattern, err = regexp.Compile(*pattern)
	worst := 0.0
	if err == nil {
		worst, err = compare(os.Stdout, o)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "grow:", err)
		os.Exit(2)
	}
	if worst > maxGrowth {
		os.Exit(1)
	}
}

// compare prints a row for each chosen case, and returns the highest growth.
func compare(w io.Writer, o options) (worst float64, err error) {
	if o.size < 8 || o.rounds < 1 {
		return 0, errors.New("-n must be at least 8, and -rounds at least 1")
	}
	if strings.Contains(fmt.Sprintf(o.names, 1), "%!") {
		return 0, fmt.Errorf("-names %s: want one verb for a number, as in topic-%%d", o.names)
	}
	if o.program, err = filepath.Abs(o.program); err != nil {
		return 0, err
	}
	fmt.Fprintf(w, "The cost of %d partitions, and how many times that of %d it is.\n", factor*o.size, o.size)
	fmt.Fprintf(w, "%13s %13s %13s %13s\n", "command ms", "command MiB", "server ms", "server MiB")
	var failures []error
	var worstCase string
	for _, sh := range shapes {
		for _, s := range scripts {
			prefix := sh.name + "/" + s.name + "/"
			chosen := func(c step) bool { return o.pattern.MatchString(prefix + c.name) }
			if !slices.ContainsFunc(s.steps, chosen) {
				continue
			}
			before, errBefore := lowest(o, s, sh, o.size, chosen)
			after, errAfter := lowest(o, s, sh, factor*o.size, chosen)
			failures = append(failures, errBefore, errAfter)
			for i, c := range s.steps {
				if before[i] == nil || after[i] == nil {
					continue
				}
				growth := printRow(w, prefix+c.name, *before[i], *after[i])
				if growth > worst {
					worst, worstCase = growth, prefix+c.name
				}
			}
		}
	}
	if worstCase == "" {
		return 0, errors.Join(append(failures, fmt.Errorf("no case that matches %q was measured", o.pattern))...)
	}
	fmt.Fprintf(w, "worst: %.1f times, in %s\n", worst, worstCase)
	return worst, errors.Join(failures...)
}

// lowest returns each step's lowest cost in o.rounds clusters, or nil for a step that was not measured.
func lowest(o options, s script, sh shape, size int, chosen func(step) bool) ([]*cost, error) {
	best := make([]*cost, len(s.steps))
	for range o.rounds {
		err := s.play(o, sh, size, chosen, func(i int, c cost) {
			if best[i] == nil {
				best[i] = &c
			}
			for k := range c {
				best[i][k] = min(best[i][k], c[k])
			}
		})
		if err != nil {
			return best, fmt.Errorf("%s/%s, %d partitions: %w", sh.name, s.name, size, err)
		}
	}
	return best, nil
}

// printRow prints one case, and returns its highest growth.
func printRow(w io.Writer, name string, before, after cost) (worst float64) {
	for k := range after {
		if after[k] == 0 { // the case runs no command
			fmt.Fprintf(w, "%13s ", "")
			continue
		}
		base := before[k]
		if k == commandCPU || k == serverCPU {
			base = max(base, milliseconds(resolution))
		}
		fmt.Fprintf(w, "%7.0f %4.1fx ", after[k], after[k]/base)
		worst = max(worst, after[k]/base)
	}
	mark := " "
	if worst > maxGrowth {
		mark = "!"
	}
	fmt.Fprintln(w, mark, name)
	return worst
}
