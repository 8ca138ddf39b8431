package brokers_test

import (
	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// seededLeadership is what a leader has been able to learn about a partition.
type seededLeadership struct {
	topicID  kafka.TopicID
	epoch    int32
	replicas []kafka.BrokerID
	isr      []kafka.BrokerID
	proposed []kafka.BrokerID // may be stored by now
	fetched  map[kafka.BrokerID]seededFetched
}

// seededFetched is a follower's last fetch that was served.
type seededFetched struct {
	number int
	offset int64
}

func (s *seededRules) writeAnswered(row brokers.ISRWrite, stored bool) {
	l := s.leadership(row.Partition, kafka.TopicID{}, row.Leadership.LeaderEpoch)
	if stored {
		s.writeConfirmed(row.Partition)
		s.r.meet(seededOvertakenWrite, l == nil)
	}
	switch {
	case l == nil:
	case stored:
		s.commit(row.Partition, l, row.Leadership.ISR)
	case s.r.profile == brokers.ProfileA: // in profile B, the proposal counts until the next LeaderAndIsr
		l.proposed = nil
	}
}

func (s *seededRules) alterPartitionAnswered(request *brokers.AlterPartitionRequest, answer brokers.AlterPartitionAnswer) {
	for _, row := range request.Partitions {
		result, answered := answer.Partitions[row.Partition]
		l := s.leadership(row.Partition, row.TopicID, row.LeaderEpoch)
		switch {
		case !answered || l == nil:
		case result.Error == kafka.NoError:
			s.commit(row.Partition, l, result.ISR)
		case result.Error == kafka.IneligibleReplica: // no other error proves that it was not stored
			l.proposed = nil
		}
	}
}

func (s *seededRules) commit(tp kafka.TopicPartition, l *seededLeadership, isr []kafka.BrokerID) {
	if rejoins := len(isr) > len(l.isr); rejoins && s.r.recovering {
		s.r.meet(seededIdleRejoin, tp.Topic == "idle")
		s.r.meet(seededBusyRejoin, tp.Topic == "busy" && s.r.storage != seededNoRecords && !s.r.writesPause)
	}
	l.isr, l.proposed = isr, nil
}

// leadership returns nil unless the broker leads in that epoch.
func (s *seededRules) leadership(tp kafka.TopicPartition, topicID kafka.TopicID, epoch int32) *seededLeadership {
	if l := s.leads[tp]; l != nil && l.topicID == topicID && l.epoch == epoch {
		return l
	}
	return nil
}

func (s *seededRules) controlAnswered(request control.Request, response control.Response) {
	accepted := func(tp kafka.TopicPartition) bool {
		return response.Error == kafka.NoError && response.Errors[tp] == kafka.NoError
	}
	switch request := request.(type) {
	case *control.LeaderAndISRRequest:
		for _, p := range request.Partitions {
			if accepted(p.TopicPartition) {
				s.takeLeadership(p)
			}
		}
	case *control.StopReplicaRequest:
		for _, p := range request.Partitions {
			if p.Delete && accepted(p.TopicPartition) {
				l := s.leads[p.TopicPartition]
				s.r.meet(seededRemovedWhileProposing, p.LeaderEpoch >= 0 && l != nil && l.proposed != nil)
				delete(s.leads, p.TopicPartition)
			}
		}
	}
}

func (s *seededRules) takeLeadership(p *control.PartitionState) {
	switch p.Leader {
	case kafka.NoLeader: // the broker keeps its role (spec/broker.md §9.2)
	case s.id:
		l := &seededLeadership{topicID: p.TopicID, epoch: p.LeaderEpoch, replicas: p.Replicas, isr: p.ISR}
		l.fetched = map[kafka.BrokerID]seededFetched{}
		if old := s.leads[p.TopicPartition]; old != nil {
			for _, id := range p.Replicas { // the leader forgets the others (spec/broker.md §2.6)
				l.fetched[id] = old.fetched[id]
			}
		}
		s.leads[p.TopicPartition] = l
	default:
		delete(s.leads, p.TopicPartition)
	}
}

// fetchArrived notes a follower's fetch. Its answer shows which rows the leader has accepted.
func (s *seededRules) fetchArrived(request *brokers.FetchRequest) (answered func([]brokers.FetchResult)) {
	s.fetches++
	number, arrival := s.fetches, s.r.steps+1
	s.unanswered[number] = request
	return func(results []brokers.FetchResult) {
		delete(s.unanswered, number)
		waited := s.r.steps > arrival
		for i, result := range results {
			l := s.leads[result.Partition]
			if l == nil || number < l.fetched[request.Replica].number {
				continue
			}
			offset := request.Rows[i].Offset
			switch {
			case result.Error == kafka.NoError && !result.Diverging:
				l.fetched[request.Replica] = seededFetched{number, offset}
			case waited: // it may have been accepted before the error arose, as at a new leader epoch
				l.fetched[request.Replica] = seededFetched{number, max(offset, l.fetched[request.Replica].offset)}
			}
		}
	}
}

// reached returns the offset of a follower's last fetch, or of one that still waits if that is higher.
func (s *seededRules) reached(tp kafka.TopicPartition, follower kafka.BrokerID) int64 {
	offset := s.leads[tp].fetched[follower].offset
	for _, request := range s.unanswered {
		for _, row := range request.Rows {
			if request.Replica == follower && row.Partition == tp {
				offset = max(offset, row.Offset)
			}
		}
	}
	return offset
}

// checkWatermarks checks rule 4.
func (s *seededRules) checkWatermarks(state brokers.Snapshot) {
	before := s.watermarks
	s.watermarks = make(map[kafka.TopicPartition]int64, len(before))
	for _, p := range state.Partitions {
		if p.Log == nil {
			continue
		}
		tp, high := p.Partition, p.Log.HighWatermark
		s.watermarks[tp] = high
		l := s.leads[tp]
		old, known := before[tp]
		if l == nil || !known {
			continue
		}
		lowest := func(members []kafka.BrokerID) int64 {
			offset := p.Log.End
			for _, id := range members {
				if id != s.id {
					offset = min(offset, s.reached(tp, id))
				}
			}
			return offset
		}
		joining := len(l.proposed) > len(l.isr)
		if high > old {
			s.r.meet(seededRaiseWhileJoining, joining)
			if limit := min(lowest(l.isr), lowest(l.proposed)); high > limit {
				s.r.violate("rule 4", "broker %d raises the high watermark of %s to %d, but one of the ISR %v or the proposed %v is at %d",
					s.id, tp, high, l.isr, l.proposed, limit)
			}
		} else if l.proposed != nil {
			s.r.meet(seededHeldByJoiner, joining && lowest(l.proposed) < lowest(l.isr))
			s.r.meet(seededHeldByLeaver, !joining && lowest(l.isr) < lowest(l.proposed))
		}
	}
}
