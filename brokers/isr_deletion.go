package brokers

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The answer to a deleting StopReplica lets the controller create the topic again, with versions,
// epochs and offsets that start at 0. In Kafka 2.x the deletion waits for the partition's lock, which
// a leader holds while it writes the ISR. Here that write is asynchronous, so the answer waits for it.

// deletions holds the answers that wait for ISR writes.
type deletions struct {
	writing map[kafka.TopicPartition]int // by name, so that a repeated request waits too
	held    []stopAnswer
}

type stopAnswer struct {
	Control
	response control.Response
}

// reply answers c once no partition that it deletes has an ISR write in flight.
func (d *deletions) reply(c Control, response control.Response) {
	if d.mustWait(c.Request) {
		d.held = append(d.held, stopAnswer{c, response})
		return
	}
	c.Reply(response)
}

func (d *deletions) mustWait(r control.Request) bool {
	stop, isStop := r.(*control.StopReplicaRequest)
	if !isStop || len(d.writing) == 0 {
		return false
	}
	return slices.ContainsFunc(stop.Partitions, func(s control.StopPartition) bool {
		return s.Delete && d.writing[s.TopicPartition] > 0
	})
}

// sent notes ISR writes that leave the broker.
func (d *deletions) sent(rows []ISRWrite) {
	if d.writing == nil {
		d.writing = map[kafka.TopicPartition]int{}
	}
	for _, row := range rows {
		d.writing[row.Partition]++
	}
}

// settled notes ISR writes that have ended. One that failed cannot land later either: the Store gives
// up only with its session.
func (d *deletions) settled(rows []isrWritten) {
	for _, row := range rows {
		d.writing[row.Partition]--
		if d.writing[row.Partition] <= 0 {
			delete(d.writing, row.Partition)
		}
	}
	held := d.held
	d.held = nil
	for _, h := range held {
		d.reply(h.Control, h.response)
	}
}
