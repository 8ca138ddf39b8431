package timeline

import (
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Observer adds the events of one controller to a Ring. Its methods run on the event loop.
type Observer struct {
	Protocol string // for Event.Protocol; once events are handled, set it only on the event loop

	ring      *Ring
	describer *Describer
	active    bool
	topics    topicZnodes

	// Of the current event.
	packer    packer
	omitted   int
	election  bool
	reads     []Read
	moreReads int
	values    []Value
	writes    []Write // until the event ends, Order is the index of their call
	replicas  []replicaChange
	calls     int
	counts    transition.List
	steps     *packed
}

// Observer returns the observer of one controller. It calls brokers, on the event loop, for the registered brokers.
func (r *Ring) Observer(run string, id kafka.BrokerID, brokers func() []kafka.Broker) *Observer {
	return &Observer{ring: r, describer: r.roster.Describer(run, id, brokers), topics: topicZnodes{}}
}

// Read notes answered reads of the current event.
func (o *Observer) Read(reads []zkpaths.Read, nodes []zkpaths.Node) {
	listed := min(len(nodes), listedReads-len(o.reads))
	for i, n := range nodes[:listed] {
		o.reads = append(o.reads, Read{reads[i].Path, reads[i].Op == zkpaths.GetChildren, n.Code == zkpaths.NoNode, n.Stat.Version})
	}
	o.moreReads += len(nodes) - listed
	for i := range nodes[:min(len(nodes), keptValues)] { // a longer call reads only topics or partitions
		o.values = withValue(o.values, reads[i], &nodes[i])
	}
	for i := range nodes {
		o.topics.read(reads[i], &nodes[i])
	}
}

// writeNames are those of record files.
var writeNames = map[zkpaths.WriteOp]string{zkpaths.Create: "create", zkpaths.CreateEphemeral: "create-ephemeral",
	zkpaths.CreateSequential: "create-sequential", zkpaths.Set: "set", zkpaths.Delete: "delete"}

// Wrote notes the successful writes of the current event, except those that its decisions stand for.
func (o *Observer) Wrote(writes []zkpaths.Write, outcomes []zkpaths.Outcome) {
	for i, out := range outcomes {
		w := &writes[i]
		if !out.OK() || w.Op == zkpaths.Check || belowTopic(w.Path) {
			continue
		}
		write := Write{writeNames[w.Op], w.Path, out.Version, w.Data, o.calls}
		o.replicas = o.topics.wrote(o.replicas, write, listedRows)
		if len(o.writes) < listedRows {
			o.writes = withWrite(o.writes, write)
		}
	}
	o.calls++
}

// Decided implements controller.DecisionObserver.
func (o *Observer) Decided(d record.Decision) {
	if o.ring.tooLarge(&o.packer) {
		o.omitted++
		return
	}
	c := changeOf(&d)
	o.election = o.election || c.MovesLeader()
	o.packer.add(&c)
}

// Transitioned notes the transitions of the current event.
func (o *Observer) Transitioned(l *transition.List) { o.counts, o.steps = packTransitions(l) }

// Handled implements controller.DecisionObserver.
func (o *Observer) Handled(rec record.Record) {
	defer func() {
		o.omitted, o.election, o.reads, o.moreReads, o.writes = 0, false, nil, 0, nil
		o.values, o.calls, o.counts, o.steps = nil, 0, transition.List{}, nil
		o.replicas = nil
	}()
	changes := o.packer.take()
	switch rec.Event {
	case events.Inspect{}.Name(), events.Describe{}.Name(), events.ListReassignments{}.Name():
		if changes.bytes == 0 && len(rec.Requests) == 0 {
			return // polling must not fill the ring
		}
	}
	k := &Kept{event: o.describer.Event(&rec), changes: changes}
	e := &k.event
	e.Requests, e.Reads, e.MoreReads, e.Writes, e.Omitted = counted(e.Requests), o.reads, o.moreReads, o.writes, o.omitted
	e.Values, e.List, k.steps = o.values, o.counts, o.steps
	e.Protocol, e.ReplicaChanges = o.Protocol, o.replicas
	for i := range e.Writes {
		if w := &e.Writes[i]; w.Order < len(rec.WriteOrder) {
			w.Order = rec.WriteOrder[w.Order]
		}
	}
	e.Resigned, o.active = o.active && !rec.Active, rec.Active
	if e.Resigned {
		clear(o.topics) // the next term reads them again
	}
	o.ring.put(k, o.election)
}
