package eventlog

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
)

func sequence(prefix string, first, count int64) (names []string) {
	for n := range count {
		names = append(names, fmt.Sprintf("%s%010d", prefix, first+n))
	}
	return names
}

func unfolded(lists ...[]string) ([]string, error) {
	var e Event
	for _, list := range lists {
		e.Reads = append(e.Reads, record.RecordedRead{Children: list})
	}
	err := e.unfoldRanges()
	return e.Reads[0].Children, err
}

func TestRanges(t *testing.T) {
	long := sequence(strings.Repeat("x", maxRangePrefix+1), 0, 10)
	for _, c := range []struct {
		names  []string
		limit  int
		want   string
		folded int
	}{
		{nil, 100, "", 0},
		{sequence("c_", 7, 9), 100, strings.Join(sequence("c_", 7, 9), " "), 0},
		{long, 100, strings.Join(long, " "), 0},
		{sequence("", maxSequence-9, 10), 100, "9999999990/10", 10},
		{slices.Concat(sequence("c_", 0, 10), sequence("c_", 11, 20), sequence("d_", 31, 10)), 100, "c_0000000000/10 c_0000000011/20 d_0000000031/10", 40},
		{slices.Concat([]string{"by hand", "c_+000000004"}, sequence("c_", 5, 10), []string{"c_15"}), 100, "by hand c_+000000004 c_0000000005/10 c_15", 10},
		{sequence("c_", 0, 21), 20, "c_0000000000/20 c_0000000020", 20},
	} {
		stored, folded := foldRanges(c.names, c.limit)
		if got := strings.Join(stored, " "); got != c.want || folded != c.folded {
			t.Errorf("stored %q with %d names in ranges, want %q with %d", got, folded, c.want, c.folded)
		}
		if got, err := unfolded(stored); err != nil || !slices.Equal(got, c.names) {
			t.Errorf("%q unfolds to %q, %v", stored, got, err)
		}
	}
}

func TestDamagedRanges(t *testing.T) {
	for _, stored := range []string{"c/3", "c_0000000000/", "c_0000000000/-1", "c_9999999999/2", fmt.Sprint("c_0000000000/", maxRangeNames)} {
		if _, err := unfolded([]string{"c_0000000000/10"}, []string{stored}); err == nil {
			t.Errorf("%q was accepted", stored)
		}
	}
}

func FuzzRanges(f *testing.F) {
	f.Add("c_0000000007/12,other,c_0000000019")
	f.Fuzz(func(t *testing.T, list string) {
		names, err := unfolded(strings.Split(list, ","))
		if err != nil {
			return
		}
		stored, _ := foldRanges(names, maxRangeNames)
		if again, err := unfolded(stored); err != nil || !slices.Equal(again, names) {
			t.Errorf("%q does not unfold to the names of %q: %v", stored, list, err)
		}
	})
}
