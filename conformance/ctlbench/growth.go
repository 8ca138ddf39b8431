package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// growth.go: what ten times the partitions cost.

const (
	maxGrowth = 12      // of time and memory, for ten times the partitions
	maxBuffer = 0xFFFFF // ZooKeeper's default jute.maxbuffer
)

// growth measures a failover, a broker's death and a rolling restart on one tree of W3, at
// scale and at ten times that. Short runs vary most, so the smaller size is the median of rounds.
func growth(cfg Config, c Controller, scale float64, rounds int, out string) error {
	death, _ := workload("W3")
	rolling, _ := workload("W8")
	takeOver := failover(10, 1000, 100, 3)
	takeOver.ID, takeOver.Title = "W1", "failover, 10 brokers, 1 000 x 100 x RF3"
	cfg.Relay = true
	var runs [][]Result
	for _, s := range append(slices.Repeat([]float64{scale}, max(1, rounds)), 10*scale) {
		results := runOnTree(cfg, s, c, takeOver, death, rolling)
		if out != "" {
			if err := appendResults(out, results); err != nil {
				return err
			}
		}
		if last := results[len(results)-1]; !last.Valid {
			return fmt.Errorf("%s with %d partitions was refused: %s", last.Workload, last.Partitions, strings.Join(last.Why, "; "))
		}
		runs = append(runs, results)
	}
	small, large := runs[:len(runs)-1], runs[len(runs)-1]
	return errors.Join(printGrowth(small, large), printLargest(large))
}

// printGrowth prints the figures of both sizes and their ratios. It fails above maxGrowth.
func printGrowth(small [][]Result, large []Result) (err error) {
	columns := []struct {
		name    string
		bounded bool
		of      func(*Span) float64
	}{
		{"time, s", true, func(s *Span) float64 { return s.WallMs / 1000 }},
		{"CPU, s", false, func(s *Span) float64 { return s.CPU }},
		{"peak memory, MB", true, func(s *Span) float64 { return s.RSSMB }},
		{"ZooKeeper's CPU, s", false, func(s *Span) float64 { return s.ZKCPU }},
	}
	fmt.Printf("| %d and %d partitions |", small[0][0].Partitions, large[0].Partitions)
	for _, c := range columns {
		fmt.Printf(" %s | ratio |", c.name)
	}
	fmt.Printf("\n|---|%s\n", strings.Repeat("---|---|", len(columns)))
	for i, res := range large {
		name, _, _ := strings.Cut(res.Title, ",")
		fmt.Printf("| %s |", name)
		for _, c := range columns {
			var values []float64
			for _, round := range small {
				values = append(values, c.of(round[i].Run))
			}
			slices.Sort(values)
			a, b := values[len(values)/2], c.of(res.Run)
			fmt.Printf(" %.2f, %.2f | %.1f |", a, b, b/a)
			if c.bounded && b/a > maxGrowth {
				err = errors.Join(err, fmt.Errorf("%s: %s: the ratio %.1f is above %d", name, c.name, b/a, maxGrowth))
			}
		}
		fmt.Println()
	}
	return err
}

// printLargest prints the largest messages, the cold start's included. It fails above a default limit.
func printLargest(results []Result) error {
	var control, request, response int64
	for _, res := range results {
		for _, s := range []*Span{res.Cold, res.Run} {
			if s == nil {
				continue
			}
			request, response = max(request, s.ZKLargestRequest), max(response, s.ZKLargestResponse)
			for _, kind := range s.Requests {
				control = max(control, kind.Largest)
			}
		}
	}
	fmt.Printf("\n| largest | bytes | default limit |\n|---|---|---|\n| control request | %d | %d |\n| ZooKeeper request | %d | %d |\n| ZooKeeper response | %d | %[4]d |\n",
		control, maxRequest, request, maxBuffer, response)
	if max(request, response) > maxBuffer { // the sinks refuse what is too large for them
		return errors.New("a frame was larger than jute.maxbuffer")
	}
	return nil
}
