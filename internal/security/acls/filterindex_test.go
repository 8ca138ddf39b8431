package acls

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
)

func TestFilterIndexAgreesWithTheFilters(t *testing.T) {
	random := rand.New(rand.NewPCG(sampling.Seed(1), 2))
	names, principals := []string{"", "*", "*a", "a", "ab", "abc", "b"}, []string{"", "User:a", "User:*"}
	orAny := func(texts []string) *string {
		if i := random.IntN(len(texts) + 1); i < len(texts) {
			return &texts[i]
		}
		return nil
	}
	for range 5000 {
		b := Binding{
			Pattern: Pattern{Type: kmsg.ACLResourceTypeTopic, Name: names[random.IntN(len(names))], Prefixed: random.IntN(2) == 0},
			Entry:   Entry{Principal: principals[random.IntN(len(principals))], Operation: kmsg.ACLOperationRead},
		}
		filters := make([]Filter, 8)
		var selecting []int
		for i := range filters {
			filters[i] = Filter{Type: kmsg.ACLResourceType(1 + random.IntN(3)), PatternType: kmsg.ACLResourcePatternType(1 + random.IntN(4)),
				Name: orAny(names), Principal: orAny(principals), Operation: kmsg.ACLOperation(1 + random.IntN(3)), Permission: kmsg.ACLPermissionTypeAny}
			if filters[i].MatchesPattern(b.Pattern) {
				selecting = append(selecting, i)
			}
		}
		x := new(Set).With(map[Pattern]List{b.Pattern: {Entries: []Entry{b.Entry}}}).Index(filters)
		if got := slices.Compact(slices.Sorted(x.Selecting(b.Pattern))); !slices.Equal(got, selecting) || x.Selects(b.Pattern) != (got != nil) {
			t.Fatalf("%v is selected by %v, want %v", b.Pattern, got, selecting)
		}
		want := slices.IndexFunc(filters, func(f Filter) bool { return f.Matches(b) })
		if got, found := x.First(b); found != (want >= 0) || found && got != want {
			t.Fatalf("%v: the first filter is %d (%t), want %d", b, got, found, want)
		}
	}
}

func TestFilterIndexTriesOnlyFiltersThatFit(t *testing.T) {
	var filters []Filter
	for i := range 1000 {
		name, principal := new(fmt.Sprint("t", i)), new(fmt.Sprint("User:", i))
		filters = append(filters, Filter{Name: name}, Filter{Principal: principal}, Filter{Name: new("t7"), Principal: principal})
	}
	b := Binding{Pattern: Pattern{Name: "t7"}, Entry: Entry{Principal: "User:9"}}
	if tried := slices.Concat(new(Set).Index(filters).candidates(b)...); len(tried) != 3 {
		t.Errorf("%d filters are tried, want 3", len(tried))
	}
}
