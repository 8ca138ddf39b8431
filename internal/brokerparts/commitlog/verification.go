package commitlog

import (
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// A leader asks the transaction coordinator before it appends the first batch of a transaction
// (KIP-890). Should a marker arrive while it asks, the answer is about a transaction that is over,
// and the batch would open one that nobody ends. A guard detects that.

// VerificationGuard stands for one question to the transaction coordinator. It is valid until the
// producer's next transactional batch or marker is appended.
type VerificationGuard struct {
	of          *verification
	unsequenced bool // for a coordinator's batch, which is never a duplicate
}

// Needed reports whether the coordinator has to be asked.
func (g VerificationGuard) Needed() bool { return g.of != nil }

// verification is the state of a producer whose first batches wait for the coordinator.
type verification struct {
	since  int64 // ms
	epoch  int16
	lowest int32 // sequence; later batches must not overtake the one that has it
}

// HasOngoingTransaction reports whether the producer has an open transaction under this epoch.
func (l *Log) HasOngoingTransaction(producerID int64, epoch int16) bool {
	_, open := l.txns.open[producerID]
	p := l.producers[producerID]
	return open && p != nil && p.epoch == epoch
}

// StartVerification returns the guard for a transactional batch that begins with sequence, which is
// -1 for a batch of a coordinator. The guard is not Needed if the transaction is already open here.
func (l *Log) StartVerification(producerID int64, sequence int32, epoch int16, now time.Time) VerificationGuard {
	if l.HasOngoingTransaction(producerID, epoch) {
		return VerificationGuard{unsequenced: sequence < 0}
	}
	v := l.verifying[producerID]
	switch {
	case v == nil:
		if l.verifying == nil {
			l.verifying = map[int64]*verification{}
		}
		v = &verification{now.UnixMilli(), epoch, sequence}
		l.verifying[producerID] = v
	case epoch > v.epoch, epoch == v.epoch && sequence < v.lowest:
		v.epoch, v.lowest = epoch, sequence
	}
	return VerificationGuard{v, sequence < 0}
}

// CheckVerified returns an *Error with INVALID_TXN_STATE if b would open a transaction and guard is
// no longer valid. Call it directly before the append. Duplicates and batches of a fenced epoch
// pass, because Append has better answers for them.
func (l *Log) CheckVerified(b Batch, guard VerificationGuard) error {
	id := b.ProducerID()
	if !b.Transactional() || l.HasOngoingTransaction(id, b.ProducerEpoch()) || guard.Needed() && guard.of == l.verifying[id] {
		return nil
	}
	if p := l.producers[id]; p != nil {
		_, repeated := p.duplicate(b)
		if b.ProducerEpoch() < p.epoch || repeated && !guard.unsequenced {
			return nil
		}
	}
	return refuse(kafka.InvalidTxnState, "producer id %d has no ongoing transaction in this partition", id)
}
