package main

import (
	"encoding/binary"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// cheat_encode.go: the floor's requests to ZooKeeper and to the sinks, as bytes.

const (
	floorWriteOps   = 500
	floorWriteBytes = 512 << 10
	floorReadOps    = 500
	floorReadTopics = 100
)

// request is one request to ZooKeeper.
type request struct {
	op   int32
	body []byte
}

// round is requests that go out together: one round trip.
type round []request

// reads returns one request for each path.
func reads(op int32, watch bool, paths ...string) (out round) {
	for _, path := range paths {
		var b zkbuf
		b.str(path)
		b.bool(watch)
		out = append(out, request{op, b.b})
	}
	return out
}

// bulkReads returns multiReads of k znodes each. They cannot set watches.
func bulkReads(k int, paths ...string) (out round) {
	for some := range slices.Chunk(paths, k) {
		out = append(out, request{opMultiRead, multiReadBody(len(some), func(i int) string { return some[i] }, false)})
	}
	return out
}

func (b *boss) stateReads(partitions []int) round {
	paths := make([]string, len(partitions))
	for i, q := range partitions {
		paths[i] = b.w.path(q)
	}
	return bulkReads(floorReadOps, paths...)
}

// registrations returns the znodes of all brokers but one, which may be 0.
func (b *boss) registrations(but int) (paths []string) {
	for s := 1; s <= b.w.B; s++ {
		if s != but {
			paths = append(paths, brokerPath(s))
		}
	}
	return paths
}

func brokerPath(id int) string { return "/brokers/ids/" + strconv.Itoa(id) }

// writes packs operations into few multis, which fail if another controller has taken over.
type writes struct {
	fence  int32
	multis []*Multi
}

func (b *boss) writes() *writes { return &writes{fence: b.epochVer} }

// next returns the multi for the next few operations.
func (w *writes) next() *Multi {
	if n := len(w.multis); n > 0 && w.multis[n-1].n < floorWriteOps && len(w.multis[n-1].b.b) < floorWriteBytes {
		return w.multis[n-1]
	}
	m := &Multi{}
	m.Check("/controller_epoch", w.fence)
	w.multis = append(w.multis, m)
	return m
}

func (w *writes) round() (out round) {
	for _, m := range w.multis {
		out = append(out, request{opMulti, m.Body()})
	}
	return out
}

// ent is one partition of a control request.
type ent struct {
	t                *Topic
	idx              int32
	leader, epoch    int32
	ver              int32
	isr, reps        []int32
	isNew, del       bool
	adding, removing []int32
	ctlEpoch         int32
}

func (b *boss) full(p int, leader, epoch int32, isr []int32) ent {
	return ent{t: b.w.topic(p), idx: int32(b.w.part(p)), leader: leader, epoch: epoch, isr: isr, reps: b.w.Reps[p], ctlEpoch: 1}
}

// um encodes one UpdateMetadata and patches each sink's broker epoch into a copy.
func (b *boss) um(p *plan, epoch int32, es []ent, dead int32) {
	req := kmsg.NewPtrUpdateMetadataRequest()
	req.Version, req.ControllerID, req.ControllerEpoch = 8, 1000, epoch
	for i, e := range es {
		if i == 0 || es[i-1].t != e.t {
			t := kmsg.NewUpdateMetadataRequestTopicState()
			t.Topic, t.TopicID = e.t.Name, e.t.ID
			req.TopicStates = append(req.TopicStates, t)
		}
		t := &req.TopicStates[len(req.TopicStates)-1]
		x := kmsg.NewUpdateMetadataRequestTopicPartition()
		x.Partition, x.ControllerEpoch, x.Leader, x.LeaderEpoch = e.idx, e.ctlEpoch, e.leader, e.epoch
		x.ISR, x.ZKVersion, x.Replicas = e.isr, e.ver, e.reps
		if dead > 0 {
			x.OfflineReplicas = []int32{dead}
		}
		t.PartitionStates = append(t.PartitionStates, x)
	}
	for s := 1; s <= b.w.B; s++ {
		if int32(s) == dead {
			continue
		}
		l := kmsg.NewUpdateMetadataRequestLiveBroker()
		l.ID = int32(s)
		ep := kmsg.NewUpdateMetadataRequestLiveBrokerEndpoint()
		ep.Host, ep.Port, ep.ListenerName = "127.0.0.1", int32(b.sinkbase+s), "PLAINTEXT"
		l.Endpoints = append(l.Endpoints, ep)
		req.LiveBrokers = append(req.LiveBrokers, l)
	}
	f := encodeRequest(req, 1, "1000")
	const at = 4 + 8 + 2 + 4 + 1 + 4 + 1 + 4 // size, header up to tags, controller id, flag, epoch
	for s := 1; s <= b.w.B; s++ {
		if int32(s) != dead {
			g := append([]byte(nil), f...)
			binary.BigEndian.PutUint64(g[at:], uint64(b.brokers[int32(s)]))
			p.frames[s] = append(p.frames[s], g)
		}
	}
}

func (b *boss) lai(p *plan, epoch int32, s int, es []ent) {
	if len(es) == 0 {
		return
	}
	req := kmsg.NewPtrLeaderAndISRRequest()
	req.Version, req.ControllerID, req.ControllerEpoch, req.BrokerEpoch = 7, 1000, epoch, b.brokers[int32(s)]
	leaders := map[int32]bool{}
	for i, e := range es {
		if i == 0 || es[i-1].t != e.t {
			t := kmsg.NewLeaderAndISRRequestTopicState()
			t.Topic, t.TopicID = e.t.Name, e.t.ID
			req.TopicStates = append(req.TopicStates, t)
		}
		t := &req.TopicStates[len(req.TopicStates)-1]
		x := kmsg.NewLeaderAndISRRequestTopicPartition()
		x.Partition, x.ControllerEpoch, x.Leader, x.LeaderEpoch = e.idx, e.ctlEpoch, e.leader, e.epoch
		x.ISR, x.ZKVersion, x.Replicas, x.IsNew = e.isr, e.ver, e.reps, e.isNew
		x.AddingReplicas, x.RemovingReplicas = e.adding, e.removing
		t.PartitionStates = append(t.PartitionStates, x)
		leaders[e.leader] = true
	}
	for l := int32(1); l <= int32(b.w.B); l++ {
		if leaders[l] {
			x := kmsg.NewLeaderAndISRRequestLiveLeader()
			x.BrokerID, x.Host, x.Port = l, "127.0.0.1", int32(b.sinkbase)+l
			req.LiveLeaders = append(req.LiveLeaders, x)
		}
	}
	p.frames[s] = append(p.frames[s], encodeRequest(req, 1, "1000"))
}

func (b *boss) sr(p *plan, epoch int32, s int, es []ent) {
	if len(es) == 0 {
		return
	}
	req := kmsg.NewPtrStopReplicaRequest()
	req.Version, req.ControllerID, req.ControllerEpoch, req.BrokerEpoch = 3, 1000, epoch, b.brokers[int32(s)]
	for i, e := range es {
		if i == 0 || es[i-1].t != e.t {
			t := kmsg.NewStopReplicaRequestTopic()
			t.Topic = e.t.Name
			req.Topics = append(req.Topics, t)
		}
		t := &req.Topics[len(req.Topics)-1]
		x := kmsg.NewStopReplicaRequestTopicPartitionState()
		x.Partition, x.LeaderEpoch, x.Delete = e.idx, e.epoch, e.del
		t.PartitionStates = append(t.PartitionStates, x)
	}
	p.frames[s] = append(p.frames[s], encodeRequest(req, 1, "1000"))
}
