package narration

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/groups"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestRebalancesAreToldWithTheirResults(t *testing.T) {
	var r rebalances
	for i, step := range []struct {
		by kafka.BrokerID
		to groups.State
	}{{1, groups.PreparingRebalance}, {1, groups.CompletingRebalance}, {1, groups.Stable}, {1, groups.PreparingRebalance},
		{2, groups.PreparingRebalance}, {1, groups.Dead}, {2, groups.Empty}, {2, groups.PreparingRebalance}, {2, groups.Dead}} {
		r.note(step.by, groups.Transition{Group: "g", To: step.to, Reason: fmt.Sprint("step ", i)}, time.Unix(int64(i), 0))
	}
	var got []string
	for _, b := range r.of("g") {
		got = append(got, fmt.Sprintf("%s until %d (%s)", b.Cause, b.Ended.Unix(), b.Aborted))
	}
	if want := []string{"step 7 until 8 (step 8)", "step 4 until 6 ()", "step 3 until 4 (another rebalance began)", "step 0 until 2 ()"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRebalancesAreBounded(t *testing.T) {
	var r rebalances
	begin := func(group string) {
		r.note(1, groups.Transition{Group: group, To: groups.PreparingRebalance}, time.Unix(1, 0))
	}
	begin("quiet")
	for range rebalancesInAll {
		begin("restless")
	}
	if quiet, restless := len(r.of("quiet")), len(r.of("restless")); quiet != 1 || restless != rebalancesPerGroup {
		t.Errorf("the quiet group has %d, and the restless one %d", quiet, restless)
	}
	for i := range rebalancesInAll {
		begin(fmt.Sprint(i))
	}
	if len(r.all) != rebalancesInAll || len(r.of("quiet")) > 0 {
		t.Errorf("%d are kept", len(r.all))
	}
}
