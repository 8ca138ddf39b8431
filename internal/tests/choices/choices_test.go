package choices

import (
	"slices"
	"testing"
)

func TestAllYieldsEachOrderOnce(t *testing.T) {
	var got []string
	for p := range All() {
		order := ""
		for left := []string{"a", "b", "c"}; len(left) > 0; {
			order += Take(p, &left)
		}
		got = append(got, order)
	}
	if want := []string{"abc", "acb", "bac", "bca", "cab", "cba"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
