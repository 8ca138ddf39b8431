package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"
)

// trio.go: Kafka, a controller and the careful floor in one run, and their table.

// Turn is the place of a result in a run of trio.
type Turn struct {
	Started string `json:"started"` // tells the runs in one file apart
	Side    string `json:"side"`
	Round   int    `json:"round"`
	Repeat  int    `json:"repeat"`
}

const (
	sideKafka = "kafka"
	sideOurs  = "ours"
	sideFloor = "floor"
)

// trio measures, in each round, Kafka once and then -controller and the floor in turn.
func (s *series) trio(wls []Workload) error {
	for _, w := range wls {
		if !floorHas(w) {
			return fmt.Errorf("the floor has no %s; measure it with pair", w.ID)
		}
	}
	kafka, floor := s.ctl, s.ctl
	kafka.Spec, floor.Spec, floor.Careful = "kafka", "floor", true
	started := time.Now().Format(time.RFC3339)
	var all []Result
	for _, w := range wls {
		for round := range s.rounds {
			measure := func(c Controller, side string, repeat int) {
				cfg := s.cfg
				cfg.Label, cfg.Turn = side, &Turn{started, side, round, repeat}
				if side == sideKafka { // its compiler works on during the silence after the warm-up
					cfg.Quiet = max(cfg.Quiet, defaultQuiet)
				} else if side == sideOurs && s.cfg.Label != "" {
					cfg.Label = s.cfg.Label
				}
				all = append(all, s.measureWith(cfg, w, c))
			}
			measure(kafka, sideKafka, 0)
			for repeat := range s.repeats {
				measure(s.ctl, sideOurs, repeat)
				measure(floor, sideFloor, repeat)
			}
		}
	}
	summary(os.Stdout, all)
	return refusals(all)
}

// summaryOfFile prints the table of each run of trio in a file.
func summaryOfFile(args []string) error {
	if len(args) != 1 {
		return errors.New("summary needs one file")
	}
	f, err := load(args[0])
	if err != nil {
		return err
	}
	rs := slices.DeleteFunc(f.Results, func(r Result) bool { return r.Turn == nil })
	if len(rs) == 0 {
		return fmt.Errorf("%s has no results of trio; table shows the others", args[0])
	}
	for _, run := range groupBy(rs, func(r Result) string { return r.Turn.Started }) {
		summary(os.Stdout, run)
	}
	return nil
}

// groupBy returns the groups in the order of their first members.
func groupBy[K comparable](rs []Result, key func(Result) K) (groups [][]Result) {
	index := map[K]int{}
	for _, r := range rs {
		if _, ok := index[key(r)]; !ok {
			index[key(r)] = len(groups)
			groups = append(groups, nil)
		}
		groups[index[key(r)]] = append(groups[index[key(r)]], r)
	}
	return groups
}

// summary prints one run of trio. Refused figures take no part.
func summary(out io.Writer, rs []Result) {
	wall := func(s *Span) float64 { return s.WallMs }
	trips := func(s *Span) float64 { return float64(s.ZKRoundTrips) }
	memory := func(s *Span) float64 { return s.RSSMB }
	name := func(r Result) string {
		if r.Scale != rs[0].Scale {
			return fmt.Sprintf("%s@%g", r.Workload, r.Scale)
		}
		return r.Workload
	}
	fmt.Fprintf(out, "Run of %s: scale %g, ensemble %t, delay %g ms, %d cores. Medians.\n\n", rs[0].Turn.Started, rs[0].Scale, rs[0].Ensemble, rs[0].DelayMs, rs[0].Cores)
	fmt.Fprintln(out, "| workload | Kafka ms | ours ms | floor ms | ours / floor | Kafka / ours | Kafka / floor | Kafka trips | ours trips | floor trips | Kafka MB | ours MB |")
	fmt.Fprintln(out, "|---|---|---|---|---|---|---|---|---|---|---|---|")
	for _, w := range groupBy(rs, name) {
		rounds := groupBy(w, func(r Result) int { return r.Turn.Round })
		pairs := groupBy(w, func(r Result) [2]int { return [2]int{r.Turn.Round, r.Turn.Repeat} })
		ratio := func(groups [][]Result, a, b string) float64 {
			var q []float64
			for _, g := range groups {
				if x, y := medianOf(g, a, wall), medianOf(g, b, wall); x > 0 && y > 0 {
					q = append(q, x/y)
				}
			}
			return median(q)
		}
		fmt.Fprintf(out, "| %s |", name(w[0]))
		cells := func(decimals int, values ...float64) {
			for _, v := range values {
				if v == 0 {
					fmt.Fprint(out, " - |")
				} else {
					fmt.Fprintf(out, " %.*f |", decimals, v)
				}
			}
		}
		cells(0, medianOf(w, sideKafka, wall), medianOf(w, sideOurs, wall), medianOf(w, sideFloor, wall))
		cells(2, ratio(pairs, sideOurs, sideFloor))
		cells(1, ratio(rounds, sideKafka, sideOurs), ratio(rounds, sideKafka, sideFloor))
		cells(0, medianOf(w, sideKafka, trips), medianOf(w, sideOurs, trips), medianOf(w, sideFloor, trips))
		cells(0, medianOf(w, sideKafka, memory), medianOf(w, sideOurs, memory))
		fmt.Fprintln(out)
	}
	fmt.Fprintln(out)
	for _, r := range rs {
		if !r.Valid {
			fmt.Fprintf(out, "Refused: %s, %s, round %d: %q\n", name(r), r.Turn.Side, r.Turn.Round+1, r.Why)
		}
	}
}

func medianOf(rs []Result, side string, of func(*Span) float64) float64 {
	var values []float64
	for _, r := range rs {
		if r.Valid && r.Turn.Side == side {
			values = append(values, of(r.Run))
		}
	}
	return median(values)
}

// median is 0 without values.
func median(values []float64) float64 {
	n := len(values)
	if n == 0 {
		return 0
	}
	slices.Sort(values)
	return (values[(n-1)/2] + values[n/2]) / 2
}
