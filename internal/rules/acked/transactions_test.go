package acked

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
)

var copier = Producer{TransactionalID: "x", ID: 7}

// begin acknowledges a transaction's record in epoch 0.
func (r *rig) begin(offset int64) {
	r.Begun(copier.ID)
	r.account.Acknowledge(0, Ack{First: offset, Last: offset, Acks: acksAll, Client: "a", Transaction: r.account.TransactionOf(copier, false)})
}

func (r *rig) decide() { r.Decided(copier.ID, 0, true, []kafka.TopicPartition{orders}) }

// commit writes a record and its marker in epoch 0.
func (r *rig) commit(offset int64) {
	r.begin(offset)
	r.decide()
	r.mark(0, offset+1)
}

func (r *rig) mark(epoch int32, offset int64) {
	m := Marker{ProducerID: copier.ID, Commit: true, Epoch: epoch, Offset: offset}
	r.account.MarkerAppended(m)
	r.account.MarkerAcknowledged(m)
}

func TestMarkerThatIsSentAgainIsNotLost(t *testing.T) {
	r := newRig(t, MaxRanges)
	r.begin(0)
	r.decide()
	r.account.MarkerAppended(Marker{ProducerID: copier.ID, Commit: true, Offset: 1})
	r.elect(2, 1, Log{End: 1, Epochs: []Epoch{{0, 0}}})
	r.wantLost()
	if !r.account.Standing(1, nil).AwaitsMarker {
		t.Error("no marker is awaited")
	}
	r.mark(1, 1)
	if r.wantLost(); len(r.said) > 0 || r.account.Standing(1, nil).AwaitsMarker {
		t.Errorf("events %q, or a marker is still awaited", r.said)
	}
}

func TestMarkerOfADeposedLeaderIsLost(t *testing.T) {
	r := newRig(t, MaxRanges)
	r.begin(0)
	r.elect(2, 1, Log{End: 1, Epochs: []Epoch{{0, 0}}})
	r.decide()
	r.mark(0, 1)
	if len(r.said) != 1 {
		t.Errorf("events %q", r.said)
	}
	r.wantLost("0 a")
	r.elect(1, 2, Log{End: 2, Epochs: []Epoch{{0, 0}}})
	r.wantLost()
}

func TestTransactionThatItsCoordinatorHasLost(t *testing.T) {
	r := newRig(t, MaxRanges)
	r.begin(0)
	open := map[int64]int64{copier.ID: 0}
	if s := r.account.Standing(0, open); s.Blocked != NotBlocked {
		t.Errorf("an open transaction blocks at %d", s.Blocked)
	}
	r.decide()
	r.Initialized(Producer{TransactionalID: "x", ID: 8})
	r.wantLost("0 a")
	if s := r.account.Standing(0, open); s.Blocked != 0 || s.AwaitsMarker {
		t.Errorf("%+v", s)
	}
}

func TestMarkersCountTowardTheLimit(t *testing.T) {
	const limit = 40
	r := newRig(t, limit)
	for n := range int64(1000) {
		r.commit(2 * n)
		if kept := len(r.account.ranges) + len(r.account.producers[copier.ID].markers); kept > limit || kept != r.ranges {
			t.Fatalf("%d ranges and markers, counted as %d", kept, r.ranges)
		}
	}
	r.elect(2, 1, Log{End: 1999, Epochs: []Epoch{{0, 0}}})
	r.wantLost("1998 a")
	r.elect(3, 2, Log{End: 11, Epochs: []Epoch{{0, 0}}})
	if _, err := r.Losses(); err == nil || !strings.Contains(err.Error(), "lacks the markers") {
		t.Errorf("error %v", err)
	}
}
