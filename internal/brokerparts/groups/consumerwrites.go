package groups

import (
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/consumergroup"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// consumerGroup is a group of the consumer protocol, with its appends in flight.
//
// As in Kafka 4, the group changes first, and its answers wait until the log has committed all its changes. If the
// log refuses a change, which it does at once, the change is undone. After a timeout the change stays, since the
// log has it too.
type consumerGroup struct {
	*consumergroup.Group
	writes      []*consumerWrite // oldest first
	unconfirmed bool             // the log may not have committed all changes, and no append in flight will tell
	told        State            // in the latest Transition
}

// consumerWrite is an append in flight, with the answers that wait for it.
type consumerWrite struct{ waiting []func(kafka.ErrorCode) }

func (g *consumerGroup) idle() bool { return g.Size() == 0 && len(g.writes) == 0 }

func ownRecords(records []consumergroup.Record) []record {
	return slicesx.Map(records, func(r consumergroup.Record) record { return record{r.Key, r.Value} })
}

// writeChange appends what has just changed in g.consumer. It calls answer with the code for a client, once the
// group's present state is committed. first and answer may be nil.
func (c *Coordinator) writeChange(now time.Time, g *group, first *conversion, answer func(kafka.ErrorCode)) {
	consumer := g.consumer
	change := consumer.Take()
	if !change.Due.IsZero() {
		c.scheduleBy(g, change.Due)
	}
	switch {
	case len(change.Records) > 0:
		c.appendChange(now, g, change, first)
	case answer == nil:
	case consumer.unconfirmed && len(consumer.writes) == 0:
		change.Records = []consumergroup.Record{consumer.Unchanged()}
		c.appendChange(now, g, change, nil)
	}
	switch n := len(consumer.writes); {
	case answer == nil:
	case n == 0:
		answer(kafka.NoError)
	default:
		consumer.writes[n-1].waiting = append(consumer.writes[n-1].waiting, answer)
	}
}

func (c *Coordinator) appendChange(now time.Time, g *group, change consumergroup.Change, first *conversion) {
	consumer, w, after := g.consumer, &consumerWrite{}, g.summary()
	records := ownRecords(change.Records)
	if first != nil {
		records = append(first.records, records...)
	}
	consumer.writes = append(consumer.writes, w)
	c.append(now, g.partition, acksAll, records, func(now time.Time, code kafka.ErrorCode) {
		isLatest := consumer.writes[len(consumer.writes)-1] == w
		consumer.writes = slices.DeleteFunc(consumer.writes, func(other *consumerWrite) bool { return other == w })
		switch {
		case g.state == Dead || g.consumer != consumer:
		case reachedLog(code):
			consumer.unconfirmed = code != kafka.NoError
			c.tellChange(g, change, after)
		case isLatest:
			change.Undo()
			c.due.set(g, consumer.Deadline())
			if first != nil {
				first.undo()
			}
		}
		for _, answer := range w.waiting {
			answer(consumerError(code))
		}
	})
}

// tellChange reports a Transition to Assigning for each new epoch, and one to the state that followed.
func (c *Coordinator) tellChange(g *group, change consumergroup.Change, after summary) {
	tell := func(to State, epoch int32, reason string) {
		c.tell(Transition{Group: g.id, From: g.consumer.told, To: to, Generation: epoch, Members: after.members, Reason: reason})
		g.consumer.told = to
	}
	for _, e := range change.Epochs {
		tell(Assigning, e.Epoch, e.Reason)
	}
	if after.state != g.consumer.told {
		tell(after.state, after.generation, consumerReasons[after.state])
	}
}

var consumerReasons = map[State]string{Empty: "no member is left", Assigning: "the group has no assignment for its epoch",
	Reconciling: "members have yet to reach their assignments", Stable: "all members have their assignments"}
