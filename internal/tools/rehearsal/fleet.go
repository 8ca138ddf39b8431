package rehearsal

import (
	"cmp"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// fleet is the emulated brokers. It implements controller.Channels.
type fleet struct {
	brokers map[kafka.BrokerID]*sim.Broker // those that are running
	outbox  []control.Addressed
	offline map[kafka.BrokerID]map[kafka.TopicPartition]bool // the replicas in failed log directories

	replicating bool                            // followers may join ISRs
	lagging     map[kafka.PartitionReplica]bool // except these
	behind      map[kafka.TopicPartition]bool   // partitions whose ISR may be able to grow
	proposed    map[kafka.TopicPartition]bool   // an AlterPartition is in flight
}

func (f *fleet) Add(kafka.Broker) {} // one outbox serves all brokers
func (f *fleet) Clear()           { f.outbox = nil }

func (f *fleet) Remove(id kafka.BrokerID) {
	f.outbox = slices.DeleteFunc(f.outbox, func(a control.Addressed) bool { return a.To == id })
}

func (f *fleet) Send(id kafka.BrokerID, r control.Request) {
	f.outbox = append(f.outbox, control.Addressed{To: id, Request: r})
}

func (f *fleet) running(id kafka.BrokerID) bool { return f.brokers[id] != nil }

func (r *rehearsal) startBrokers() {
	r.fleet = fleet{offline: r.offline, brokers: map[kafka.BrokerID]*sim.Broker{}, lagging: map[kafka.PartitionReplica]bool{},
		behind: map[kafka.TopicPartition]bool{}, proposed: map[kafka.TopicPartition]bool{}}
	for _, b := range r.cluster.Brokers {
		if b.Status == zkmeta.Present {
			r.startBroker(b.ID)
		}
	}
}

// startBroker starts a broker whose registration exists.
func (r *rehearsal) startBroker(id kafka.BrokerID) {
	stat, _ := r.zk.Tree.Exists(zkserver.Who{}, zkpaths.BrokerPath(id))
	r.brokers[id] = sim.NewBroker(id)
	r.brokers[id].Epoch, r.brokers[id].Offline = stat.Czxid, r.offline[id]
}

// deliver passes all requests to their brokers, by id, and queues the responses.
func (r *rehearsal) deliver() {
	slices.SortStableFunc(r.outbox, func(a, b control.Addressed) int { return cmp.Compare(a.To, b.To) })
	for _, a := range r.outbox {
		if !r.running(a.To) {
			continue
		}
		if r.report.Requests[a.To] == nil {
			r.report.Requests[a.To] = &Requests{}
		}
		r.current.Requests++
		req, seq := cause.UnwrapRequest(a.Request)
		if ev := r.receive(r.brokers[a.To], req, r.report.Requests[a.To]); ev != nil {
			r.queue.Put(cause.Wrap(ev, cause.Cause{Answer: req.Kind().String(), From: a.To, ToSeq: seq}))
		}
	}
	r.outbox = nil
}

// receive counts a request and returns the event for its response, if there is one.
// To save memory, a broker is shown only the partitions that it has to catch up on or
// cannot serve: there are no clients to ask it about the others.
func (f *fleet) receive(b *sim.Broker, req control.Request, count *Requests) events.Event {
	switch req := req.(type) {
	case *control.LeaderAndISRRequest:
		count.LeaderAndISR++
		count.Partitions += len(req.Partitions)
		shown := &control.LeaderAndISRRequest{Header: req.Header}
		for _, p := range req.Partitions {
			if !slices.Contains(p.ISR, b.ID) || b.Offline[p.TopicPartition] {
				shown.Partitions = append(shown.Partitions, p)
				f.behind[p.TopicPartition] = true
			}
		}
		resp := b.Receive(shown)
		return events.LeaderAndISRResponse{Broker: b.ID, Error: resp.Error, Errors: resp.Errors, Request: req}
	case *control.UpdateMetadataRequest:
		count.UpdateMetadata++
		count.Partitions += len(req.Partitions)
		resp := b.Receive(&control.UpdateMetadataRequest{Header: req.Header, Metadata: &control.Metadata{LiveBrokers: req.LiveBrokers}})
		return events.UpdateMetadataResponse{Broker: b.ID, Error: resp.Error, Request: req}
	case *control.StopReplicaRequest:
		count.StopReplica++
		count.Partitions += len(req.Partitions)
		resp := b.Receive(req)
		if slices.ContainsFunc(req.Partitions, func(p control.StopPartition) bool { return p.Delete }) {
			return events.StopReplicaResponse{Broker: b.ID, Error: resp.Error, Errors: resp.Errors, Request: req}
		}
	}
	return nil
}
