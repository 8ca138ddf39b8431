package acked

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
)

var orders = kafka.TopicPartition{Topic: "orders"}

// rig is a Ledger with one partition, which broker 1 leads in epoch 0.
type rig struct {
	*Ledger
	t       *testing.T
	account *Account
	said    []string
}

func newRig(t *testing.T, limit int) *rig {
	r := &rig{t: t}
	r.Ledger = New(limit, func(c Change) { r.said = append(r.said, c.String()) })
	r.elect(1, 0, Log{})
	return r
}

func (r *rig) elect(leader kafka.BrokerID, epoch int32, log Log) {
	r.account = r.Elected(orders, kafka.TopicID{}, Election{Leader: leader, LeaderEpoch: epoch}, log)
}

func (r *rig) ack(epoch int32, first, last int64, client string) {
	r.account.Acknowledge(epoch, Ack{First: first, Last: last, Epoch: epoch, Acks: 1, Client: client})
}

func (r *rig) wantLost(want ...string) {
	r.t.Helper()
	losses, err := r.Losses()
	var got []string
	for _, l := range losses {
		got = append(got, l.offsets()+" "+l.ClientID)
	}
	if err != nil || !slices.Equal(got, want) {
		r.t.Errorf("lost %q, error %v; want %q", got, err, want)
	}
}

// Broker 1 has acknowledged offsets 10 to 19 in epoch 2, and broker 2 is elected.
func TestWhatALogShows(t *testing.T) {
	gapFrom := func(offset int64) func(int64) int64 { return func(int64) int64 { return offset } }
	for name, tc := range map[string]struct {
		log     Log
		trimmed int64
		want    []string
	}{
		"all":                          {Log{End: 20, Epochs: []Epoch{{0, 0}, {2, 10}}}, 0, nil},
		"empty":                        {Log{}, 0, []string{"10-19 a"}},
		"short":                        {Log{End: 15, Epochs: []Epoch{{0, 0}, {2, 10}}}, 0, []string{"15-19 a"}},
		"as long, of an older epoch":   {Log{End: 20, Epochs: []Epoch{{0, 0}}}, 0, []string{"10-19 a"}},
		"continued in a later epoch":   {Log{End: 30, Epochs: []Epoch{{2, 0}, {3, 12}}}, 0, []string{"12-19 a"}},
		"without the epoch":            {Log{End: 30, Epochs: []Epoch{{1, 0}, {3, 20}}}, 0, []string{"10-19 a"}},
		"the epoch is compacted":       {Log{End: 30, Epochs: []Epoch{{1, 0}, {3, 20}}, GapBefore: gapFrom(8)}, 0, nil},
		"its start is compacted":       {Log{End: 30, Epochs: []Epoch{{1, 0}, {2, 18}}, GapBefore: gapFrom(10)}, 0, nil},
		"its own retention came first": {Log{Start: 15, End: 20, Epochs: []Epoch{{2, 15}}}, 15, nil},
		"it has deleted older records": {Log{Start: 25, End: 30, Epochs: []Epoch{{1, 25}}}, 25, []string{"10-19 a"}},
		"it has deleted newer records": {Log{Start: 25, End: 30, Epochs: []Epoch{{3, 25}}}, 0, []string{"10-19 a"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, MaxRanges)
			r.elect(1, 2, Log{End: 10, Epochs: []Epoch{{0, 0}}})
			r.ack(2, 10, 19, "a")
			r.Deleted(orders, kafka.TopicID{}, 2, kafka.NoEpoch, tc.trimmed)
			r.elect(2, 4, tc.log)
			r.wantLost(tc.want...)
		})
	}
}

func TestAcknowledgmentsInAnyOrderCountOnce(t *testing.T) {
	r := newRig(t, MaxRanges)
	for _, first := range []int64{4, 0, 4, 0, 2, 2} {
		r.ack(0, first, first+1, "a")
	}
	r.elect(2, 1, Log{})
	r.wantLost("0-5 a")
}

func TestElectionThatIsHeardLateChangesNothing(t *testing.T) {
	r := newRig(t, MaxRanges)
	r.ack(0, 0, 4, "a")
	r.elect(3, 2, Log{End: 5, Epochs: []Epoch{{0, 0}}})
	r.elect(2, 1, Log{})
	r.Deleted(orders, kafka.TopicID{}, 2, 1, 5)
	r.wantLost()
	r.ack(1, 0, 0, "b")
	r.account.Acknowledge(1, Ack{First: 0, Last: 4, Epoch: 0, Acks: 1, Client: "a"}) // a retry
	r.wantLost("0 b")
	r.elect(2, 3, Log{End: 1, Epochs: []Epoch{{1, 0}}})
	r.wantLost("0-4 a")
}

func TestLeaderThatRestartsEmptyInItsEpoch(t *testing.T) {
	r := newRig(t, MaxRanges)
	r.ack(0, 0, 4, "a")
	r.elect(1, 0, Log{})
	r.ack(0, 0, 6, "b")
	r.elect(1, 1, Log{End: 6, Epochs: []Epoch{{0, 0}}})
	r.wantLost("0-4 a", "6 b")
	r.elect(2, 2, Log{End: 5, Epochs: []Epoch{{0, 0}}}) // with the records of a, or those of b
	if _, err := r.Losses(); err == nil || !strings.Contains(r.said[len(r.said)-1], "leader 2 may have either") {
		t.Errorf("error %v, events %q", err, r.said)
	}
}

func TestOneProducerNeedsOneRange(t *testing.T) {
	r := newRig(t, MaxRanges)
	for offset := range int64(1000) {
		r.ack(0, offset, offset, strings.Repeat("x", 1000))
	}
	if r.ranges != 1 || len(r.account.ranges[0].client) != maxClientID {
		t.Errorf("%d ranges, the first %+v", r.ranges, r.account.ranges[0])
	}
}

func TestLimitCostsDetailOfOldRecordsFirst(t *testing.T) {
	const limit = 40
	r := newRig(t, limit)
	for offset := range int64(1000) {
		r.ack(0, offset, offset, fmt.Sprint(offset%2))
		if r.ranges > limit || r.ranges != len(r.account.ranges) {
			t.Fatalf("%d ranges, counted as %d", len(r.account.ranges), r.ranges)
		}
	}
	r.elect(2, 1, Log{End: 998, Epochs: []Epoch{{0, 0}}})
	r.wantLost("998 0", "999 1")
	r.elect(3, 2, Log{})
	const want = `orders-0: up to 998 acknowledged records lost: offsets 0-\d+ with acks=1 from several clients; offsets (\d+, ){4}and \d+ more with acks=1 from client`
	if !regexp.MustCompile(want).MatchString(r.said[1]) {
		t.Error(r.said[1])
	}
}

func TestForgettingIsNotSilent(t *testing.T) {
	const limit = 40
	r := newRig(t, limit)
	for epoch := range int32(1000) { // each leader loses its predecessor's record
		r.ack(epoch, 0, 0, "a")
		r.elect(1, epoch+1, Log{})
		if r.ranges > limit {
			t.Fatalf("%d ranges", r.ranges)
		}
		if losses, err := r.Losses(); (err == nil) != (len(losses) == int(epoch)+1) {
			t.Fatalf("%d of %d losses, error %v", len(losses), epoch+1, err)
		}
	}
	if n := strings.Count(strings.Join(r.said, "\n"), "may be wrong"); n != 1 {
		t.Errorf("%d warnings", n)
	}
}

func TestPartitionsThatWereBusyGiveMemoryBack(t *testing.T) {
	const limit = 1000
	l := New(limit, func(c Change) { t.Error(c) })
	for partition := range int32(100) {
		a := l.Elected(kafka.TopicPartition{Topic: "orders", Partition: partition}, kafka.TopicID{}, Election{}, Log{})
		for offset := range int64(5 * limit) {
			a.Acknowledge(0, Ack{First: offset, Last: offset, Acks: 1, Client: fmt.Sprint(offset % 2)})
		}
	}
	allocated := 0
	for _, a := range l.accounts() {
		allocated += cap(a.ranges)
	}
	if allocated > 6*limit {
		t.Errorf("%d ranges take the memory of %d", l.ranges, allocated)
	}
}
