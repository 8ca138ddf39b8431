package brokermeta

import (
	"errors"
	"fmt"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// LogReader reads the replicas of one partition. [ReadLogs] returns one that asks their brokers.
type LogReader interface {
	// BatchAt returns the batch that holds offset, which must be below the end of the log. If compaction has removed
	// that batch, it returns the next one. Its error may be ErrBeforeLogStart.
	BatchAt(id kafka.BrokerID, offset int64) (Batch, error)
	// HadEpochAt reports whether the log had reached offset by the end of a leader epoch that it knows. That is Kafka's
	// test of a follower's log. It uses the leader epoch cache, which compaction leaves alone.
	HadEpochAt(id kafka.BrokerID, offset int64, epoch int32) (bool, error)
}

// Choice is the replica that an unclean election should make the leader.
type Choice struct {
	Leader kafka.BrokerID
	// Diverged has the replicas whose logs the leader's is not known to contain. They lose their last records.
	Diverged []kafka.BrokerID
}

// ChooseLog returns the first replica whose log contains all others. If there is none and the ISR is empty, it returns
// the one with the latest records, unless that could erase committed ones. Otherwise it says why there is no choice.
// The lengths must be Exact, or those of a single replica.
func ChooseLog(tp kafka.TopicPartition, l Lengths, emptyISR bool, reader LogReader) (Choice, error) {
	longest, _ := l.Longest()
	logs := comparison{reader, map[kafka.BrokerID]int64{}}
	for i, id := range l.Brokers {
		logs.ends[id] = l.values[i]
	}
	written := l.Written()
	diverged, err := logs.notContained(longest, written)
	switch {
	case err != nil:
		return Choice{}, fmt.Errorf("%v: %w", l, err)
	case len(diverged) == 0:
		return Choice{Leader: longest}, nil
	}

	why := diverged[0].how
	latest, err := logs.lastBatches(written)
	if err != nil {
		return Choice{}, fmt.Errorf("%v: %s, and %w; %s", l, why, err, giveUp(tp))
	}
	// An ISR with a member is no sign of a lost disk. The logs may then have parted in an earlier unclean election,
	// and a high watermark from before it would let the epochs erase acknowledged records.
	if emptyISR {
		if err = logs.checkCommitted(latest); err == nil {
			return logs.choose(latest[0].broker, written)
		}
		why += ", and " + err.Error()
	}
	return Choice{}, fmt.Errorf("%v: %s; broker %d has the latest leader epoch, so keep its log unless it has once led empty or uncleanly; %s",
		l, why, latest[0].broker, giveUp(tp))
}

func giveUp(tp kafka.TopicPartition) string {
	return fmt.Sprintf("stop the broker whose records you give up, copy its folder %s, and try again", tp)
}

// comparison has the logs of one partition.
type comparison struct {
	LogReader
	ends map[kafka.BrokerID]int64
}

// divergence is a replica whose log another one is not known to contain.
type divergence struct {
	broker kafka.BrokerID
	how    string
}

func (c comparison) choose(leader kafka.BrokerID, written []kafka.BrokerID) (Choice, error) {
	diverged, err := c.notContained(leader, written)
	choice := Choice{Leader: leader}
	for _, d := range diverged {
		choice.Diverged = append(choice.Diverged, d.broker)
	}
	return choice, err
}

// notContained returns those of some logs, none of which ends at 0, that the leader's is not known to contain.
func (c comparison) notContained(leader kafka.BrokerID, brokers []kafka.BrokerID) (all []divergence, _ error) {
	for _, id := range kafka.Without(brokers, []kafka.BrokerID{leader}) {
		how, err := c.howDiverged(leader, id)
		if err != nil {
			return nil, err
		}
		if how != "" {
			all = append(all, divergence{id, how})
		}
	}
	return all, nil
}

// howDiverged returns "" if the leader's log continues the other one.
func (c comparison) howDiverged(leader, other kafka.BrokerID) (string, error) {
	last := c.ends[other] - 1
	if last >= c.ends[leader] {
		return fmt.Sprintf("the log on broker %d is longer", other), nil
	}
	var batches [2]Batch
	for i, id := range []kafka.BrokerID{other, leader} {
		var err error
		batches[i], err = c.BatchAt(id, last)
		if errors.Is(err, ErrBeforeLogStart) {
			return "", nil // all that the other log has is deleted already, or due to be
		}
		if err != nil {
			return "", fmt.Errorf("the logs may diverge, and %w", unreadable(id, last, err))
		}
	}
	switch theirs, ours := batches[0], batches[1]; {
	case theirs.SameHistory(ours):
		return "", nil
	case ours.Offset > last:
		return fmt.Sprintf("the logs may diverge: broker %d has compacted offset %d, the last on broker %d", leader, last, other), nil
	case theirs.LeaderEpoch < 0 || ours.LeaderEpoch < 0:
		return fmt.Sprintf("the logs may diverge: the batches at offset %d differ on brokers %d and %d", last, other, leader), nil
	default:
		return fmt.Sprintf("the logs diverge: offset %d is of leader epoch %d on broker %d and of leader epoch %d on broker %d",
			last, theirs.LeaderEpoch, other, ours.LeaderEpoch, leader), nil
	}
}

func unreadable(id kafka.BrokerID, offset int64, err error) error {
	return fmt.Errorf("offset %d cannot be read from broker %d: %w", offset, id, err)
}
