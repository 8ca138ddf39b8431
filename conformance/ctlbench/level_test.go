package main

import (
	"slices"
	"testing"
)

func TestWarmUpEndsWhenTimesStopFalling(t *testing.T) {
	for _, c := range []struct {
		name  string
		times []float64
		level bool
	}{
		{"too few to tell", []float64{10, 10, 10, 10, 10, 10, 10}, false},
		{"flat", []float64{10, 11, 10, 9, 10, 11, 9, 10}, true},
		{"falling by 3% a run", []float64{100, 97, 94, 91, 88, 85, 83, 80}, false},
		{"falling, with a pause of the collector", []float64{40, 30, 25, 20, 18, 16, 15, 90}, false},
		{"fallen", []float64{40, 30, 20, 13, 12, 13, 12, 12, 13, 12, 13}, true},
	} {
		times := slices.Clone(c.times)
		if got := leveledOff(times); got != c.level || !slices.Equal(times, c.times) {
			t.Errorf("%s: level is %t, and the times are now %v", c.name, got, times)
		}
	}
}
