package remedies

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// outageGroup has one letter, whose code is then the hash by which Kafka chooses the group's partition.
const outageGroup = "g"

func (s *site) groupPartition() kafka.TopicPartition {
	all := slicesx.Filter(s.partitions(), func(tp kafka.TopicPartition) bool { return tp.Topic == kafka.OffsetsTopic })
	return all[int(outageGroup[0])%len(all)]
}

// leaderOf returns the leader that ZooKeeper names, if it runs and is registered.
func (s *site) leaderOf(tp kafka.TopicPartition) kafka.BrokerID {
	if state, ok := s.state(tp); ok && s.up(state.Leader) && s.registered(state.Leader) {
		return state.Leader
	}
	return kafka.NoLeader
}

// userPartitions returns those of the topics that are meant to stay.
func (s *site) userPartitions() []kafka.TopicPartition {
	return slicesx.Filter(s.partitions(), func(tp kafka.TopicPartition) bool {
		return tp.Topic != kafka.OffsetsTopic && !slices.Contains(s.deleted, tp.Topic)
	})
}

// busyPartitions returns those that producers write to.
func (s *site) busyPartitions() []kafka.TopicPartition {
	return slices.DeleteFunc(s.userPartitions(), func(tp kafka.TopicPartition) bool {
		return slices.ContainsFunc(s.plan.topics, func(t outageTopic) bool { return t.name == tp.Topic && slices.Contains(t.empty, tp.Partition) })
	})
}

// clientsWrite writes a record to each busy partition, and commits an offset. It returns what was refused.
func (s *site) clientsWrite() error {
	return errors.Join(errors.Join(slicesx.Map(s.busyPartitions(), s.writeTo)...), s.commitOffset())
}

func (s *site) writeTo(tp kafka.TopicPartition) error {
	if err := s.produceAt(s.leaderOf(tp), tp); err != nil {
		return fmt.Errorf("%s takes no write: %w", tp, err)
	}
	return nil
}

// leaveInFlight appends a record that does not count as acknowledged. With acks=1, no time passes in which an ISR could shrink.
func (s *site) leaveInFlight(id kafka.BrokerID, tp kafka.TopicPartition) error {
	resp, err := s.request(id, &kmsg.ProduceRequest{Version: 7, Acks: 1, TimeoutMillis: 1000, Topics: []kmsg.ProduceRequestTopic{{
		Topic: tp.Topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: tp.Partition, Records: batchOf([]byte("<in flight>"))}}}}})
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
}

// falseLeaders returns the brokers besides the leader that accept a record with acks=1, as from a producer with old metadata.
func (s *site) falseLeaders(tp kafka.TopicPartition) ids {
	return slicesx.Filter(kafka.Without(s.live(), ids{s.leaderOf(tp)}), func(id kafka.BrokerID) bool { return s.leaveInFlight(id, tp) == nil })
}

// commitOffset commits the end of the group's partition. The commit's metadata makes it a record like any other.
func (s *site) commitOffset() error {
	read := kafka.TopicPartition{Topic: s.plan.topics[0].name}
	served, err := s.consumeAt(s.leaderOf(read), read)
	if err != nil {
		return fmt.Errorf("%s cannot be read: %w", read, err)
	}
	s.written++
	value, tp := fmt.Sprintf("<offset %d>", s.written), s.groupPartition()
	row := kmsg.OffsetCommitRequestTopicPartition{Offset: int64(len(batchesOf(served))), LeaderEpoch: -1, Metadata: &value}
	resp, err := s.request(s.leaderOf(tp), &kmsg.OffsetCommitRequest{Version: 6, Group: outageGroup, Generation: -1,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: read.Topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{row}}}})
	if err == nil {
		err = kerr.ErrorForCode(resp.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("the group cannot commit: %w", err)
	}
	s.records = append(s.records, &record{TopicPartition: tp, value: []byte(value), holders: s.holders(tp, []byte(value))})
	return nil
}

// forfeited returns the expected records that are on no disk, or that a working leader lacks: its followers will truncate them.
func (s *site) forfeited() []*record {
	d := (&audit{trial: s.trial}).readDisks()
	leaders := map[kafka.TopicPartition]kafka.BrokerID{}
	for tp := range d {
		if _, err := s.consumeAt(s.leaderOf(tp), tp); err == nil {
			leaders[tp] = s.leaderOf(tp)
		}
	}
	return slicesx.Filter(s.expected(), func(r *record) bool {
		if leader, works := leaders[r.TopicPartition]; works {
			return !bytes.Contains(s.log(leader, r.TopicPartition), r.value)
		}
		return len(d.holders(r)) == 0
	})
}

// writeOff gives up what the faults have destroyed, and what a leader had overwritten before it went down. It returns their number.
func (s *site) writeOff() (count int) {
	d, all, forfeited := (&audit{trial: s.trial}).readDisks(), s.expected(), s.forfeited()
	for _, r := range all {
		r.holders = d.holders(r)
		if slices.Contains(forfeited, r) || d.overwritten(r, all) {
			r.givenUp = true
			count++
		}
	}
	return count
}
