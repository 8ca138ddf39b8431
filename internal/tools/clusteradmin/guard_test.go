package clusteradmin

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/reassignplan"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// growing is a partition on its way from broker 4 to 4, 2 and 3.
func growing(n int32, isr ...kafka.BrokerID) Partition {
	return Partition{Partition: n, Leader: isr[0], Replicas: idList{4, 2, 3}, Adding: idList{2, 3}, ISR: isr}
}

// emptied is growing without a leader, and with an empty ISR.
var emptied = Partition{Leader: kafka.NoLeader, Replicas: idList{4, 2, 3}, Adding: idList{2, 3}}

// emptiedOn24 is how Kafka 2.4 describes it: without a leader, it gives no leader epoch.
var emptiedOn24 = Partition{Leader: kafka.NoLeader, Epoch: kafka.NoEpoch, Replicas: idList{4, 2, 3}, Adding: idList{2, 3}}

func moveTo(n int32, target ...kafka.BrokerID) []zkpaths.Reassignment {
	return []zkpaths.Reassignment{{Partition: kafka.TopicPartition{Topic: "t", Partition: n}, Replicas: target}}
}

// wantOutcome checks that exactly one request was sent or, if refusal is not empty, none.
func (k *fakeKafka) wantOutcome(t *testing.T, err error, refusal string) {
	t.Helper()
	k.Lock()
	defer k.Unlock()
	switch {
	case refusal == "" && (err != nil || k.changes != 1):
		t.Errorf("%d requests, want one: %v", k.changes, err)
	case refusal != "" && (k.changes != 0 || errkind.Of(err) != errkind.Refused || !strings.Contains(fmt.Sprint(err), refusal)):
		t.Errorf("%d requests, want a refusal with %q: %v", k.changes, refusal, err)
	}
}

func TestMovesKeepTheLastInSyncReplica(t *testing.T) {
	for name, tc := range map[string]struct {
		p       Partition
		live    idList
		target  idList // nil cancels
		refusal string
	}{
		"cancel":                      {growing(0, 2), idList{1, 2, 3}, nil, "t-0: the target [4] would delete every live in-sync replica (broker 2)"},
		"cancel, the old one lags":    {growing(0, 2), idList{1, 2, 3, 4}, nil, "keeps broker 2"},
		"cancel, dead but in sync":    {growing(0, 4, 2), idList{1, 2, 3}, nil, "keeps broker 2"},
		"cancel, last copy is down":   {growing(0, 2), idList{1, 3, 4}, nil, "no broker of the ISR [2] is registered"},
		"cancel, both are down":       {growing(0, 4, 2), idList{1, 3}, nil, "no broker of the ISR [4,2] is registered"},
		"cancel, the old one leads":   {growing(0, 4, 2), idList{1, 2, 3, 4}, nil, ""},
		"cancel, only the old one":    {growing(0, 4), idList{1, 2, 3}, nil, ""},
		"roll back":                   {growing(0, 2), idList{1, 2, 3}, idList{4}, "keeps broker 2"},
		"replace":                     {growing(0, 2), idList{1, 2, 3}, idList{3, 1}, "keeps broker 2"},
		"replace and keep":            {growing(0, 2), idList{1, 2, 3}, idList{2, 1}, ""},
		"cancel, empty ISR":           {emptied, idList{1, 2, 3, 4}, nil, `the replicas on brokers 2 and 3 would be deleted although they may have the last records; give the partition a leader with "elect unclean"`},
		"cancel, empty ISR on 2.4":    {emptiedOn24, idList{1, 2, 3, 4}, nil, "the ISR is empty, and the replicas on brokers 2 and 3 would"},
		"replace, empty ISR":          {emptied, idList{1, 2, 3, 4}, idList{2, 1}, "the ISR is empty, and the replicas on broker 3 would"},
		"extend, empty ISR":           {emptied, idList{1, 2, 3, 4}, idList{2, 3, 1}, ""},
		"shrink to a dead replica":    {Partition{Leader: 4, Replicas: idList{4, 2}, ISR: idList{4, 2}}, idList{1, 2}, idList{4}, "keeps broker 2"},
		"shrink to one that lags":     {Partition{Leader: 2, Replicas: idList{4, 2}, ISR: idList{2}}, idList{1, 2, 4}, idList{4}, ""}, // waits for it
		"move away from the only one": {Partition{Leader: 2, Replicas: idList{2}, ISR: idList{2}}, idList{1, 2}, idList{1}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			// Only the controller knows that the ISR has shrunk.
			k := &fakeKafka{live: tc.live, partitions: []Partition{tc.p}, stale: map[kafka.BrokerID][]Partition{}}
			for _, id := range tc.live[1:] {
				k.stale[id] = []Partition{{Leader: 4, Replicas: tc.p.Replicas, ISR: tc.p.Replicas}}
			}
			admin := k.start(t)
			c, err := PrepareCancel(t.Context(), admin, nil)
			if tc.target != nil {
				c, err = PrepareMoves(t.Context(), admin, moveTo(0, tc.target...), true, NoThrottle)
			}
			if tc.refusal == "" && err == nil {
				_, err = c.Apply(t.Context(), admin)
			}
			k.wantOutcome(t, err, tc.refusal)
		})
	}
}

func TestCancelIsRefusedIfTheISRIsUnknown(t *testing.T) {
	k := &fakeKafka{live: idList{4}, partitions: []Partition{growing(0, 4)}, stale: map[kafka.BrokerID][]Partition{4: nil}}
	_, err := PrepareCancel(t.Context(), k.start(t), nil)
	k.wantOutcome(t, err, "the replicas on brokers 2 and 3 would be deleted, and the ISR is unknown")
}

func TestBrokerDiesDuringThePrompt(t *testing.T) {
	k := &fakeKafka{live: idList{1, 2, 3, 4}, partitions: []Partition{growing(0, 4, 2)}}
	admin := k.start(t)
	cancel, err := PrepareCancel(t.Context(), admin, nil)
	if err != nil {
		t.Fatal(err)
	}
	replace, err := PrepareMoves(t.Context(), admin, moveTo(0, 3, 1), true, 1000)
	if err != nil {
		t.Fatal(err)
	}
	k.with(func() { k.partitions[0] = growing(0, 2) })
	for _, c := range []Change{cancel, replace} {
		_, err := c.Apply(t.Context(), admin)
		k.wantOutcome(t, err, "keeps broker 2")
	}
	k.wantNoThrottles(t)
}

func (k *fakeKafka) wantNoThrottles(t *testing.T) {
	t.Helper()
	k.Lock()
	defer k.Unlock()
	if left := fmt.Sprint(k.configs); len(k.configs) == 0 || strings.Contains(left, "throttled") {
		t.Errorf("want settings that were made and removed, got %s", left)
	}
}

// rollOut runs batches as "execute --wait --additional --throttle 1000" does.
func rollOut(t *testing.T, admin Admin, notes io.Writer, batches ...[]zkpaths.Reassignment) error {
	r := Rollout{Batches: batches, Additional: true, Conditions: reassignplan.Conditions{Throttle: 1000}, Notes: notes,
		Step: func(ctx context.Context, do func(context.Context, Admin) error) error { return do(ctx, admin) }}
	if _, err := r.Prepare(t.Context(), admin); err != nil {
		t.Fatal(err)
	}
	_, err := r.Run(t.Context())
	return err
}

func TestEachBatchIsGuardedInItsTurn(t *testing.T) {
	k := &fakeKafka{live: idList{1, 2, 3, 4}, partitions: []Partition{{Leader: 1, Replicas: idList{1}, ISR: idList{1}}, growing(1, 2)}}
	err := rollOut(t, k.start(t), io.Discard, moveTo(0, 2), moveTo(1, 4))
	k.Lock()
	defer k.Unlock()
	if k.changes != 1 || errkind.Of(err) != errkind.Partial || !strings.Contains(err.Error(), "t-1: the target [4]") {
		t.Errorf("%d requests, want only the first batch's and a partial result: %v", k.changes, err)
	}
}

func TestUncleanElectionSparesALiveInSyncReplica(t *testing.T) {
	for name, tc := range map[string]struct {
		live, offline idList
		refusal       string
	}{
		"it is shutting down":      {idList{1, 2}, nil, "t-0: broker 2 is registered and in sync"},
		"its directory has failed": {idList{1, 2}, idList{2}, ""},
		"it is down":               {idList{1}, nil, ""},
	} {
		for _, tps := range [][]kafka.TopicPartition{nil, {{Topic: "t"}}} {
			t.Run(name, func(t *testing.T) {
				k := &fakeKafka{live: tc.live, offline: tc.offline, partitions: []Partition{{Leader: -1, Replicas: idList{1, 2}, ISR: idList{2}}}}
				admin := k.start(t)
				c, err := PrepareElection(t.Context(), admin, true, tps)
				if (err != nil) != (tc.refusal != "") {
					t.Errorf("before the prompt: %v", err)
				}
				_, err = c.Apply(t.Context(), admin)
				k.wantOutcome(t, err, tc.refusal)
			})
		}
	}
}

func TestUncleanElectionWarnsOfANewReplica(t *testing.T) {
	k := &fakeKafka{live: idList{2, 3}, partitions: []Partition{{Leader: -1, Replicas: idList{3, 1, 2}, Adding: idList{3}, Removing: idList{2}, ISR: idList{1}}}}
	c, err := PrepareElection(t.Context(), k.start(t), true, nil)
	if notes := strings.Join(c.Notes, "\n"); err != nil || !strings.Contains(notes, "t-0 would be led by broker 3, which a reassignment is still adding; broker 2") {
		t.Errorf("%v\n%s", err, notes)
	}
}

func TestAPartitionThatNeverHadALeaderHasNothingToLose(t *testing.T) {
	g := treetest.New()
	g.Broker(4, "")
	g.Set(zkpaths.TopicPath("t"), []byte(`{"version":2,"partitions":{"0":[4,2,3]},"adding_replicas":{"0":[2,3]}}`))
	c, err := zkmeta.Read(t.Context(), g.Tree)
	if err != nil {
		t.Fatal(err)
	}
	p := topicViewOf(c, c.Topic("t")).Partitions[0]
	if err := moveDanger(p, idList{4}, func(kafka.BrokerID) bool { return true }); err != nil {
		t.Error(err)
	}
}
