package slicesx

import (
	"reflect"
	"slices"
	"testing"
)

func TestConvert(t *testing.T) {
	type id int32
	if got := Convert[id]([]int32{2, -1}); !reflect.DeepEqual(got, []id{2, -1}) {
		t.Errorf("got %v", got)
	}
}

// Callers put the results into JSON, where nil and empty differ.
func TestResults(t *testing.T) {
	in := []int{3, 2, 3, 1}
	double := func(n int) int { return 2 * n }
	odd := func(n int) bool { return n%2 == 1 }
	for name, c := range map[string]struct{ got, want []int }{
		"Map":               {Map(in, double), []int{6, 4, 6, 2}},
		"Map of nil":        {Map(nil, double), []int{}},
		"Filter":            {Filter(in, odd), []int{3, 3, 1}},
		"Filter keeps none": {Filter([]int{2}, odd), nil},
		"SortedSet":         {SortedSet(in), []int{1, 2, 3}},
		"SortedSet of none": {SortedSet([]int{}), nil},
		"Distinct":          {Distinct(in), []int{3, 2, 1}},
		"Distinct of many":  {Distinct(slices.Repeat(in, 100)), []int{3, 2, 1}},
		"Distinct of nil":   {Distinct([]int(nil)), nil},
		"the argument":      {in, []int{3, 2, 3, 1}},
	} {
		if !reflect.DeepEqual(c.got, c.want) {
			t.Errorf("%s: got %#v, want %#v", name, c.got, c.want)
		}
	}
}
