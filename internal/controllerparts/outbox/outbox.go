// Package outbox is Kafka's ControllerBrokerRequestBatch: it collects LeaderAndIsr, UpdateMetadata and StopReplica.
package outbox

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/explain"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/pending"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/settings"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// Outbox collects control requests. Each step of a handler adds its requests and calls SendUnlessMerging. They
// are sent at once or, within Merge, when the outermost Merge returns. No request waits beyond its event.
type Outbox struct {
	Deps

	control.Batch
	merging   int              // depth of nested Merge calls
	everybody []kafka.BrokerID // those whom metadataForAll has made receivers of this batch
}

// Deps is all that the Outbox can reach.
type Deps struct {
	Settings  *settings.Settings
	State     *statemachine.Context
	Channels  Channels
	Demotions *pending.Demotions

	explain.Reporters
}

// New returns the Outbox of a term.
func New(d Deps) *Outbox {
	return &Outbox{Deps: d}
}

// Channels is what an Outbox calls of controller.Channels.
type Channels interface {
	Send(id kafka.BrokerID, r control.Request)
}

// AddLeaderAndISROnly adds an entry of p for some brokers. It leaves out the replicas that the guard against lost
// disks withholds, because any LeaderAndIsr creates a missing folder, even one without a leader.
func (o *Outbox) AddLeaderAndISROnly(p *statemachine.Partition, to []kafka.BrokerID, entry *control.PartitionState) {
	withheld := func(id kafka.BrokerID) bool { return o.State.Withheld(p, id) }
	if slices.ContainsFunc(to, withheld) {
		to = slices.DeleteFunc(slices.Clone(to), withheld)
	}
	o.Batch.LeaderAndISR(to, entry)
}

// metadataForAll adds an UpdateMetadata for all registered brokers. It is called once per partition, so it
// makes the brokers receivers only the first time, and again if they have changed.
func (o *Outbox) metadataForAll(ps ...*control.PartitionState) {
	// The context replaces this slice when a broker joins or leaves, and never edits it. So the same slice
	// means the same brokers, and they need not be compared one by one.
	ids := o.State.BrokerIDs()
	sameSlice := len(ids) > 0 && len(ids) == len(o.everybody) && &ids[0] == &o.everybody[0]
	if sameSlice {
		o.Metadata(nil, ps...)
		return
	}
	o.everybody = ids
	o.Metadata(ids, ps...)
}

// Clear drops the requests.
func (o *Outbox) Clear() {
	o.Batch.Clear()
	o.everybody = nil
}

// Merge runs steps and merges their requests, so that a broker receives one of each kind, with the last entry for
// each partition (DESIGN.md#batching). If steps fails, Controller.process sends or drops the requests, depending on the
// error.
func (o *Outbox) Merge(steps func() error) error {
	if o.Settings.KafkaOrder {
		return steps()
	}
	o.merging++
	err := steps()
	o.merging--
	if err == nil {
		o.SendUnlessMerging()
	}
	return err
}

// SendUnlessMerging is Kafka's sendRequestsToBrokers.
func (o *Outbox) SendUnlessMerging() {
	if o.merging == 0 && !o.Empty() {
		o.sendBatch()
		o.everybody = nil
	}
}

// sendBatch empties the outbox into the brokers' queues, from which package dispatch sends.
func (o *Outbox) sendBatch() {
	for _, a := range o.Flush(control.Sender{ID: o.Settings.ID, Epoch: o.State.Epoch, Self: o.Settings.Self,
		Brokers: o.State.Brokers(), Listener: o.Settings.ControlListener}) {
		o.Recorder.Request(a)
		o.Demotions.Sent(a)
		o.Channels.Send(a.To, a.Request)
	}
}

// AddChanges adds the requests for committed changes to the outbox.
func (o *Outbox) AddChanges(done []statemachine.PartitionChange) {
	for _, ch := range done {
		if ch.Leadership != nil {
			o.AddLeaderAndISR(ch.Partition, *ch.Leadership, ch.Recipients, ch.IsNew)
		}
	}
}

// AddLeaderAndISR adds a LeaderAndIsr for some brokers and an UpdateMetadata for all (spec/controller.md §6.2).
func (o *Outbox) AddLeaderAndISR(p *statemachine.Partition, l kafka.Leadership, to []kafka.BrokerID, isNew bool) {
	entry := o.State.LeaderAndISREntry(p, l, isNew)
	if o.State.DeletionStarted(p.TopicPartition.Topic) {
		// A broker would create the replica again, and it would never be deleted a second time.
		to = kafka.Without(to, slices.Concat(p.ReplicasIn(statemachine.ReplicaDeletionStarted), p.ReplicasIn(statemachine.ReplicaDeletionSuccessful)))
	}
	o.AddLeaderAndISROnly(p, to, entry)
	meta := entry
	if !p.HasLeadership || o.State.Queued(p.TopicPartition.Topic) {
		if meta = o.State.MetadataEntry(p); meta == nil {
			o.metadataForAll()
			return
		}
	}
	o.metadataForAll(meta)
}

// AddMetadata adds an UpdateMetadata for some brokers. Without partitions it carries only the broker list.
func (o *Outbox) AddMetadata(to []kafka.BrokerID, ps []*statemachine.Partition) {
	entries := make([]*control.PartitionState, 0, len(ps))
	for _, p := range ps {
		if e := o.State.MetadataEntry(p); e != nil {
			entries = append(entries, e)
		}
	}
	o.Metadata(to, entries...)
}

// AddBrokerList adds an UpdateMetadata without partitions for some brokers.
func (o *Outbox) AddBrokerList(to []kafka.BrokerID) { o.Metadata(to) }
