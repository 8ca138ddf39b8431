package main

import (
	"cmp"
	"strings"
	"testing"
)

func TestSummaryPairsRoundsAndLeavesOutRefusals(t *testing.T) {
	var rs []Result
	add := func(side string, round int, trips int64, walls ...float64) {
		for repeat, ms := range walls {
			r := Result{Workload: "W3", Turn: &Turn{Side: side, Round: round, Repeat: repeat}, Why: []string{"wrong tree"}}
			if ms > 0 {
				r.Valid, r.Run = true, &Span{WallMs: ms, ZKRoundTrips: trips, RSSMB: float64(10 * trips)}
			}
			rs = append(rs, r)
		}
	}
	add(sideKafka, 0, 90, 600)
	add(sideOurs, 0, 4, 20, 40)
	add(sideFloor, 0, 2, 10, 10)
	add(sideKafka, 1, 90, 1800)
	add(sideOurs, 1, 4, 0, 60)
	add(sideFloor, 1, 2, 10, 50)
	var out strings.Builder
	summary(&out, rs)
	// The pairs are 2, 4 and 1.2; the ratio of the medians would be 4.
	for _, want := range []string{"| W3 | 1200 | 40 | 10 | 2.00 | 25.0 | 60.0 | 90 | 4 | 2 | 900 | 40 |", `Refused: W3, ours, round 2: ["wrong tree"]`} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %s in\n%s", want, &out)
		}
	}
}

func TestAWorkloadAtTwoScalesHasTwoRows(t *testing.T) {
	wls, err := namedWorkloads([]string{"W3", "W3@1"})
	if err != nil {
		t.Fatal(err)
	}
	var rs []Result
	for _, w := range wls {
		scale := cmp.Or(w.scale, 0.1)
		rs = append(rs, Result{Workload: w.ID, Scale: scale, Turn: &Turn{Side: sideKafka}, Valid: true, Run: &Span{WallMs: float64(w.build(scale).N())}})
	}
	var out strings.Builder
	summary(&out, rs)
	if !strings.Contains(out.String(), "| W3 | 10000 |") || !strings.Contains(out.String(), "| W3@1 | 100000 |") {
		t.Error(&out)
	}
	for _, bad := range []string{"W3@", "W3@0", "W3@-1", "W3@NaN", "W3@Inf", "W0@1"} {
		if _, err := namedWorkloads([]string{bad}); err == nil {
			t.Errorf("%s was accepted", bad)
		}
	}
}
