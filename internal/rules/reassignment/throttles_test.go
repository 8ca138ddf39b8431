package reassignment

import "testing"

// Kafka accepts "*" only as the whole list.
func TestWildcardTakesNoFurtherEntries(t *testing.T) {
	if got := JoinThrottled("*", []string{"0:1"}); got != "*" {
		t.Errorf("got %q", got)
	}
}
