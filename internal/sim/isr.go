package sim

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// CatchUp makes every leader add to its ISRs the followers that are up, not Lagging and in the
// current leader epoch. It calls ChangeISR once per partition and reports whether any call
// succeeded.
func (w *World) CatchUp() bool {
	asked := false
	for _, id := range ids(w.Brokers) {
		b := w.Brokers[id]
		if b.Session == 0 {
			continue
		}
		for _, tp := range b.Leads() {
			asked = w.repeatProposals(b, tp) || asked
			h := b.Hosted[tp]
			isr := slices.Clone(h.ISR)
			for _, f := range h.Replicas {
				if !slices.Contains(isr, f) && w.follows(f, id, tp, h.LeaderEpoch) {
					isr = append(isr, f)
				}
			}
			if len(isr) > len(h.ISR) && !w.refused[askKey(tp, h.LeaderEpoch, isr)] {
				asked = w.ChangeISR(b, tp, isr) || asked
			}
		}
	}
	return asked
}

// repeatProposals sends the proposals again that got no answer, as Kafka's leaders do. One of them may
// have been stored, and only its answer has the new version.
func (w *World) repeatProposals(b *Broker, tp kafka.TopicPartition) (asked bool) {
	history := w.check.replica(b.ID, tp)
	all := history.unanswered
	history.unanswered = nil
	for _, isr := range all {
		if !w.refused[askKey(tp, b.Hosted[tp].LeaderEpoch, isr)] && w.propose(b, b.Hosted[tp], tp, isr) {
			asked = true
		} else {
			history.unanswered = append(history.unanswered, isr)
		}
	}
	return asked
}

func askKey(tp kafka.TopicPartition, epoch int32, isr []kafka.BrokerID) string {
	return fmt.Sprint(tp, epoch, isr)
}

// follows reports whether a broker fetches from a leader. A leader serves only the partitions in
// its metadata.
func (w *World) follows(id, leader kafka.BrokerID, tp kafka.TopicPartition, epoch int32) bool {
	b := w.Brokers[id]
	if b == nil || b.Session == 0 || w.Lagging[id] || b.Offline[tp] || w.Brokers[leader].Metadata[tp] == nil {
		return false
	}
	h, history := b.Hosted[tp], w.check.replica(id, tp)
	return h != nil && h.Leader == leader && h.LeaderEpoch == epoch && (history.stopped != h || history.stoppedIn != epoch)
}

// ChangeISR makes leader b propose an ISR and reports whether it could. From Options.Version
// 2.7-IV2 on, b sends AlterPartition; before that it writes the state znode and an ISR change
// notification.
func (w *World) ChangeISR(b *Broker, tp kafka.TopicPartition, isr []kafka.BrokerID) bool {
	h := b.Hosted[tp]
	if h == nil {
		return false
	}
	joining := kafka.Without(isr, h.ISR)
	w.check.fetched(tp, b.ID, joining)
	history := w.check.replica(b.ID, tp)
	history.proposed = append(history.proposed, kafka.Without(joining, history.proposed)...)
	if w.Options.Version.Less(kafka.V2_7IV2) {
		return w.writeISR(b, h, tp, isr)
	}
	return w.propose(b, h, tp, isr)
}

// propose sends an AlterPartition, if there is a controller.
func (w *World) propose(b *Broker, h *Hosted, tp kafka.TopicPartition, isr []kafka.BrokerID) bool {
	c := w.Active()
	if c == nil {
		return false
	}
	asked, history := h.LeaderEpoch, w.check.replica(b.ID, tp)
	c.Put(events.AlterPartition{
		Broker: b.ID, BrokerEpoch: b.Epoch, Version: alterPartitionVersion(w.Options.Version),
		Partitions: []events.AlterPartitionRow{{Topic: tp.Topic, Partition: tp.Partition, LeaderEpoch: h.LeaderEpoch, ISR: isr, ZKVersion: h.ZKVersion}},
		Reply: func(top kafka.ErrorCode, rows []events.AlterPartitionResult) {
			if top == kafka.NotController && h.LeaderEpoch == asked &&
				!slices.ContainsFunc(history.unanswered, func(o []kafka.BrokerID) bool { return slices.Equal(o, isr) }) {
				history.unanswered = append(history.unanswered, isr)
			}
			succeeded := top == kafka.NoError && len(rows) == 1 && rows[0].Error == kafka.NoError && h.LeaderEpoch == asked
			if succeeded {
				h.ISR, h.ZKVersion = slices.Clone(rows[0].ISR), rows[0].ZKVersion
				history.proposed, history.unanswered = nil, nil
			}
			// For version 0, the controller leaves out a broker that is not live, and would do so again.
			granted := succeeded && len(h.ISR) == len(isr)
			if !granted && w.refused != nil {
				w.refused[askKey(tp, asked, isr)] = true
			}
		},
	})
	return true
}

// writeISR writes the ISR to ZooKeeper, as a leader does below protocol version 2.7-IV2 (spec/broker.md §5.1, §6.4).
func (w *World) writeISR(b *Broker, h *Hosted, tp kafka.TopicPartition, isr []kafka.BrokerID) bool {
	data := zkpaths.EncodePartitionState(kafka.Leadership{ControllerEpoch: h.ControllerEpoch,
		LeaderAndISR: kafka.LeaderAndISR{Leader: b.ID, LeaderEpoch: h.LeaderEpoch, ISR: isr}})
	res := w.ZK.Write(b.Session, zkserver.Op{Kind: zkserver.OpSet, Path: zkpaths.PartitionStatePath(tp), Data: data, Version: h.ZKVersion})
	if res.Code != zkserver.OK {
		return false
	}
	h.ISR, h.ZKVersion = isr, res.Stat.Version
	w.check.replica(b.ID, tp).proposed = nil
	w.ZK.Write(b.Session, zkserver.Op{Kind: zkserver.OpCreate, Mode: zkserver.PersistentSequential, ACL: zkserver.OpenACL(),
		Path: zkpaths.ISRNotificationPrefix, Data: zkpaths.EncodeISRNotification([]kafka.TopicPartition{tp})})
	return true
}

// Stabilize alternates Settle and CatchUp until nothing changes, and fails if that never happens.
// It does not retry ISR changes that the controller rejected.
func (w *World) Stabilize() error {
	w.refused = map[string]bool{}
	defer func() { w.refused = nil }()
	for range 1000 {
		if err := w.Settle(); err != nil {
			return err
		}
		if !w.CatchUp() {
			return nil
		}
	}
	return errUnstable
}
