package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// waitingMoves returns a cluster in which all of t is moving from broker 1 to broker 2, which lags.
func waitingMoves(t *testing.T, opts controller.Options) *chaos {
	c := newChaos(t, 1, opts)
	for id := kafka.BrokerID(1); id <= simBrokers; id++ {
		c.must(c.w.Start(id, nil))
	}
	c.writeTopic("t", slices.Repeat([][]kafka.BrokerID{{1}}, largeTopic)...)
	c.w.Candidate(soleController).Put(events.Startup{})
	c.stabilize()
	c.produce()
	c.lag(2)
	moveAll(2)(c)
	c.stabilize()
	return c
}

// joinISR lets a broker catch up with the partitions [from,to) of t, all at once.
func (c *chaos) joinISR(id kafka.BrokerID, from, to int) {
	for n := from; n < to; n++ {
		leader := c.leader(partitionOfT(n))
		c.w.ChangeISR(c.w.Brokers[leader], partitionOfT(n), []kafka.BrokerID{leader, id})
	}
	c.must(c.w.Settle())
}

// endTogether is joinISR for the two partitions from n on, and reports whether their moves shared their steps.
func (c *chaos) endTogether(id kafka.BrokerID, n int) bool {
	since := len(c.w.Notes)
	c.joinISR(id, n, n+2)
	c.expect(c.leader(partitionOfT(n)) == id && c.leader(partitionOfT(n+1)) == id, "the moves have not ended")
	var written []string
	for _, note := range c.w.Notes[since:] {
		if w, ok := note.(Wrote); ok && strings.HasSuffix(w.Op.Path, "/state") {
			written = append(written, w.Op.Path)
		}
	}
	return len(slices.Compact(written)) == len(written) // they take turns
}

func TestMovesEndTogetherIfTheyStartedTogether(t *testing.T) {
	c := waitingMoves(t, controller.Options{Version: kafka.V3_9IV0, KafkaOrder: true})
	c.expect(!c.endTogether(2, 0), "moves shared their steps in Kafka's order")

	c = waitingMoves(t, controller.Options{Version: kafka.V3_9IV0})
	c.expect(c.endTogether(2, 0), "the moves of a large reassignment ended one by one")
	c.lag(3)
	c.requestPlan(c.planTopic("t", []kafka.BrokerID{3})[:2], false)
	c.stabilize()
	c.expect(c.endTogether(2, 2), "a small reassignment slowed the large one down")

	clear(c.w.Lagging)
	c.stabilize()
	c.lag(4)
	c.requestPlan(c.planTopic("t", []kafka.BrokerID{4})[:2], false)
	c.stabilize()
	c.expect(!c.endTogether(4, 0), "a small reassignment left Kafka's order after the large one had ended")
}

func TestMovesThatEndInSmallGroupsSurviveACrash(t *testing.T) {
	const group = 4
	for _, v := range []kafka.ProtocolVersion{kafka.V3_9IV0, kafka.V2_6IV0, kafka.V2_3IV0} {
		t.Run(v.String(), func(t *testing.T) {
			for step, crashed := 0, true; crashed; step++ {
				if !testenv.Full() && step > 10*group && step%7 != 0 { // the first group in full
					continue
				}
				c := waitingMoves(t, controller.Options{Version: v})
				crashed = false
				c.beforeStep(c.w.Active(), step, func() { crashed = true; c.crash(c.w.Candidates[soleController]) })
				for n := 0; n < largeTopic && !crashed; n += group {
					c.joinISR(2, n, n+group)
				}
				c.w.Candidate(soleController + 1).Put(events.Startup{})
				clear(c.w.Lagging)
				c.rest()
				c.demand(c.w.Violations(), c.w.Final(), c.w.CheckAtRest(), c.unhealed(), c.falseAlarms())
				for tp, a := range c.w.assignments() {
					c.expect(slices.Equal(a.Replicas, []kafka.BrokerID{2}), fmt.Sprintf("%s has the replicas %v", tp, a))
				}
			}
		})
	}
}

// A move waits while its target is in a failed log directory. The acknowledgment that clears the failure may be
// handled after the target has joined the ISR, because a batch of ISR changes passes it.
func TestMoveEndsWhenItsTargetIsHealthyAgain(t *testing.T) {
	c := waitingMoves(t, controller.Options{Version: kafka.V3_9IV0})
	tp, leader, isr := partitionOfT(0), c.w.Brokers[1], []kafka.BrokerID{1, 2}
	c.ask(events.LeaderAndISRResponse{Broker: 2, Errors: map[kafka.TopicPartition]kafka.ErrorCode{tp: kafka.KafkaStorageError}})
	c.stabilize()

	c.w.ChangeISR(leader, partitionOfT(1), isr)
	c.ask(events.LeaderAndISRResponse{Broker: 2, Request: &control.LeaderAndISRRequest{Partitions: []*control.PartitionState{{TopicPartition: tp}}}})
	c.w.ChangeISR(leader, tp, isr)
	c.rest()
	c.demand(c.w.Violations())
	c.expect(slices.Equal(c.w.assignments()[tp].Replicas, []kafka.BrokerID{2}), "the move has not ended")
}
