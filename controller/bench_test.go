package controller_test

import (
	"context"
	"fmt"
	"io"
	"math/rand"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// sink takes requests and forgets them; it counts partitions.
type sink struct{ requests, partitions int }

func (s *sink) Add(kafka.Broker)      {}
func (s *sink) Remove(kafka.BrokerID) {}
func (s *sink) Clear()                {}
func (s *sink) Send(_ kafka.BrokerID, r control.Request) {
	s.requests++
	if l, ok := r.(*control.LeaderAndISRRequest); ok {
		s.partitions += len(l.Partitions)
	}
}

type noTimers struct{}

func (noTimers) After(time.Duration, events.Event) func() { return func() {} }

// rig is a controller on a tree that has topics of 100 partitions with three
// replicas each, on live brokers, all in sync.
type rig struct {
	zk    *sim.ZooKeeper
	store *sim.Store
	sink  *sink
	queue *controller.Queue
	ctrl  *controller.Controller
	log   *logrus.Logger
}

// newRig places the replicas on six brokers in turn.
func newRig(b testing.TB, partitions int) *rig {
	return newPlacedRig(b, 6, partitions, func(partition int32) []kafka.BrokerID {
		first := kafka.BrokerID(partition) % 6
		return []kafka.BrokerID{first, (first + 1) % 6, (first + 2) % 6}
	})
}

// newScatteredRig places them at random on 50 brokers, as years of reassignments do.
func newScatteredRig(b testing.TB, partitions int) *rig {
	const brokers = 50
	rng := rand.New(rand.NewSource(int64(sampling.Seed(1))))
	return newPlacedRig(b, brokers, partitions, func(int32) []kafka.BrokerID {
		return slicesx.Map(rng.Perm(brokers)[:3], func(id int) kafka.BrokerID { return kafka.BrokerID(id) })
	})
}

func newPlacedRig(b testing.TB, brokers, partitions int, replicasOf func(partition int32) []kafka.BrokerID) *rig {
	b.Helper()
	r := &rig{zk: sim.NewZooKeeper(), sink: &sink{}, queue: controller.NewQueue(nil)}
	seed := func(path string, data []byte) {
		if err := r.zk.Seed(zkserver.Saved{Path: path, Data: data}); err != nil {
			b.Fatal(err)
		}
	}
	for _, p := range zkpaths.PersistentPaths(kafka.V3_9IV0) {
		seed(p, nil)
	}
	seed(zkpaths.Feature, zkpaths.EncodeFeatures(zkpaths.Features{Version: 2, Status: zkpaths.FeaturesEnabled}))
	for id := range kafka.BrokerID(brokers) {
		registration := zkserver.Saved{Path: zkpaths.BrokerPath(id), Data: zkpaths.EncodeBroker(sim.Registration(id)),
			Mode: zkserver.Ephemeral, Stat: zkserver.Stat{EphemeralOwner: r.zk.NewSession()}}
		if err := r.zk.Seed(registration); err != nil {
			b.Fatal(err)
		}
	}
	for t := range partitions / 100 {
		topic := zkpaths.Topic{Version: 3, ID: kafka.TopicID{byte(t >> 8), byte(t), 1}}
		name := fmt.Sprintf("topic-%04d", t)
		for n := range int32(100) {
			rs := replicasOf(n)
			topic.Partitions = append(topic.Partitions, zkpaths.PartitionAssignment{Partition: n, ReplicaAssignment: kafka.ReplicaAssignment{Replicas: rs}})
			seed(zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: name, Partition: n}),
				zkpaths.EncodePartitionState(kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: rs[0], ISR: rs}}))
		}
		if res := r.zk.Write(r.zk.NewSession(), zkserver.Op{Kind: zkserver.OpSet, Path: zkpaths.TopicPath(name),
			Data: zkpaths.EncodeTopic(topic), Version: zkserver.AnyVersion}); res.Code != zkserver.OK {
			b.Fatal(res.Code)
		}
	}
	r.log = logrus.New()
	r.log.SetOutput(io.Discard)
	r.store = sim.NewStore(r.zk, func(zkpaths.Notice) {})
	r.ctrl = controller.New(controller.Options{ID: 0, Version: kafka.V3_9IV0, DeleteTopics: true, Now: r.zk.Time,
		Rand: func(int) int { return 0 }, UUID: func() kafka.TopicID { return kafka.TopicID{1} }}, r.store, r.sink, noTimers{}, r.queue, r.log)
	return r
}

func (r *rig) handle(ev events.Event) {
	r.ctrl.Handle(context.Background(), ev)
	for {
		batch, ok := r.queue.TryNext()
		if !ok {
			return
		}
		r.ctrl.HandleTogether(context.Background(), batch)
	}
}

// A new controller takes over 100 000 healthy partitions: everything is read,
// nothing is written, every replica receives a LeaderAndIsr.
func BenchmarkFailover(b *testing.B) {
	const n = 100_000
	r := newScatteredRig(b, n)
	b.ReportAllocs()
	for b.Loop() {
		r.sink.partitions = 0
		r.handle(events.Startup{})
		if !r.ctrl.Active() || r.sink.partitions != 3*n {
			b.Fatalf("active %v, notified %d replicas", r.ctrl.Active(), r.sink.partitions)
		}
		r.handle(events.Shutdown{})
		r.zk.Now += 2 * time.Hour // a process that left does not stand again for a while
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/n, "ns/partition")
}

// One of six brokers dies, out of 24 000 partitions: a sixth needs a leader,
// half lose an ISR member.
func BenchmarkBrokerDies(b *testing.B) {
	const n = 24_000
	b.ReportAllocs()
	for range b.N {
		b.StopTimer()
		r := newRig(b, n)
		r.handle(events.Startup{})
		if res := r.zk.Write(r.zk.NewSession(), zkserver.Op{Kind: zkserver.OpDelete,
			Path: zkpaths.BrokerPath(5), Version: zkserver.AnyVersion}); res.Code != zkserver.OK {
			b.Fatal(res.Code)
		}
		b.StartTimer()
		r.handle(events.BrokerChange{})
		b.StopTimer()
		if g := r.ctrl.Gauges(); g.OfflinePartitions != 0 || g.UnderReplicated == 0 {
			b.Fatalf("%+v", g.Gauges)
		}
		b.StartTimer()
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/n, "ns/partition")
}
