package brokermeta

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Logs diverge in an ordinary crash. Broker 2 leads in epoch 0, and dies with records that no follower has. Broker 1
// goes on in epoch 1:
//
//	offset    0 ... 99    100 ... 149   150 ... 199
//	broker 2  epoch 0     epoch 0       epoch 0       high watermark 100
//	broker 1  epoch 0     epoch 1
//
// The shorter log has every committed record, and broker 2 would cut its tail as a follower. So the latest epoch should win.
//
// But a leader that came back empty, or was elected uncleanly, has the latest epoch too, and lacks committed records.
// The other replica's high watermark shows that: the logs differ below it. A broker stores its high watermarks only every
// five seconds, so one may still be 0 after a crash. Logs that differ from their first common offset are therefore
// refused as well, although a crash during a partition's first writes also leaves such logs.

// lastBatch is the end of a replica's log.
type lastBatch struct {
	broker kafka.BrokerID
	Batch
}

// lastBatches returns the last batch of each log, beginning with the latest: by leader epoch, and then by offset.
func (c comparison) lastBatches(brokers []kafka.BrokerID) ([]lastBatch, error) {
	var all []lastBatch
	for _, id := range brokers {
		b, err := c.BatchAt(id, c.ends[id]-1)
		switch {
		case errors.Is(err, ErrBeforeLogStart): // it may well be the latest
			return nil, fmt.Errorf("the latest leader epoch is unknown, because broker %d has deleted all its records", id)
		case err != nil:
			return nil, unreadable(id, c.ends[id]-1, err)
		case b.LeaderEpoch < 0:
			return nil, fmt.Errorf("the records on broker %d have no leader epochs", id)
		}
		all = append(all, lastBatch{id, b})
	}
	slices.SortStableFunc(all, func(a, b lastBatch) int {
		return cmp.Or(cmp.Compare(b.LeaderEpoch, a.LeaderEpoch), cmp.Compare(c.ends[b.broker], c.ends[a.broker]))
	})
	return all, nil
}

// checkCommitted returns an error unless the first log agrees with each other one, at their first common offset and
// up to that one's high watermark.
func (c comparison) checkCommitted(logs []lastBatch) error {
	latest := logs[0]
	for _, other := range logs[1:] {
		if c.ends[other.broker] <= latest.LogStart {
			continue // all that it has is due to be deleted
		}
		first := max(latest.LogStart, other.LogStart)
		if committed := other.HighWatermark - 1; committed >= first {
			if ok, err := c.agreeAt(latest.broker, other.broker, committed); err != nil || !ok {
				return cmp.Or(err, fmt.Errorf("broker %d would lose committed records, below its high watermark %d", other.broker, other.HighWatermark))
			}
		}
		if ok, err := c.agreeAt(latest.broker, other.broker, first); err != nil || !ok {
			return cmp.Or(err, fmt.Errorf("broker %d would lose all its records from offset %d, the first that both logs can have", other.broker, first))
		}
	}
	return nil
}

// agreeAt reports whether the latest log continues the other one up to an offset, which is before the start of neither.
func (c comparison) agreeAt(latest, other kafka.BrokerID, offset int64) (bool, error) {
	theirs, err := c.BatchAt(other, offset)
	if err != nil {
		return false, unreadable(other, offset, err)
	}
	offset = max(offset, theirs.Offset) // compaction may have removed it
	if offset >= c.ends[latest] {
		return false, nil
	}
	ours, err := c.BatchAt(latest, offset)
	if err != nil {
		return false, unreadable(latest, offset, err)
	}
	// A later epoch after a gap is what compaction leaves of a sound log, but also of one that began again empty.
	if compacted := ours.Offset > offset; compacted && theirs.LeaderEpoch >= 0 && ours.LeaderEpoch > theirs.LeaderEpoch {
		had, err := c.HadEpochAt(latest, offset, theirs.LeaderEpoch)
		if err != nil {
			return false, fmt.Errorf("broker %d has compacted offset %d, and does not tell its leader epoch: %w", latest, offset, err)
		}
		return had, nil
	}
	return ours.SameHistory(theirs), nil
}
