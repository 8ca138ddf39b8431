package brokers_test

import "testing"

// The max delay counts from the check that released the last announcement, however late ZooKeeper
// answered (spec/broker.md §6.3 and §6.4).
func TestMaxDelayCountsFromTheCheck(t *testing.T) {
	w := &caseRun{}
	w.reset(t)
	for _, line := range []string{
		"lead profile=B isr=1",
		"f 2@0",
		"zk-hold",
		"to 20000", // the check at +7500 announces
		"zk-answer",
		"to 68000",
		"f 3@0",
		"zk-answer",
	} {
		w.run(line)
	}
	if got, want := w.run("to 80000"), "+70000 1: announce [[t-0]]\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
