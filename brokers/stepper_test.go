package brokers_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	logtest "github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// stepper is broker 1 alone. The effects that a test selects wait until it performs them.
type stepper struct {
	t     *testing.T
	b     *brokers.Broker
	zk    *sim.ZooKeeper
	store *sim.Store
	admin int64 // a session
	now   time.Time
	holds func(brokers.Effect) bool
	held  []brokers.Effect
	log   *logtest.Hook
	lost  bool // AlterPartition gets no answer
}

var fromController = control.Header{ControllerID: 9, ControllerEpoch: 4, BrokerEpoch: kafka.NoBrokerEpoch}

// newStepper starts a broker whose effects of type E are held.
func newStepper[E brokers.Effect](t *testing.T, o brokers.Options) *stepper {
	s := &stepper{t: t, zk: sim.NewZooKeeper(), now: time.UnixMilli(1_000_000), holds: func(e brokers.Effect) bool {
		_, ok := e.(E)
		return ok
	}}
	s.store, s.admin = sim.NewStore(s.zk, func(zkpaths.Notice) {}), s.zk.NewSession()
	o.ID, o.Endpoints = 1, []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "h", Port: 1}}
	if o.Logs == nil && o.Replication == nil {
		o.Logs = &brokers.LogOptions{}
	}
	logger, hook := logtest.NewNullLogger()
	s.log = hook
	var err error
	if s.b, err = brokers.New(o, nil, logger); err != nil {
		t.Fatal(err)
	}
	s.step(brokers.Start{})
	return s
}

func (s *stepper) Listen(bool) error  { return nil }
func (s *stepper) OpenSession() error { s.store.Reconnect(); return nil }
func (s *stepper) CloseSession()      { s.zk.EndSession(s.store.Session()) }
func (s *stepper) AbandonSession()    {}
func (s *stepper) ExpireSession()     {}

// AlterPartition accepts everything.
func (s *stepper) AlterPartition(_ context.Context, _ kafka.Broker, r *brokers.AlterPartitionRequest) (brokers.AlterPartitionAnswer, error) {
	a := brokers.AlterPartitionAnswer{Partitions: map[kafka.TopicPartition]brokers.AlterPartitionResult{}}
	if s.lost {
		return a, errors.New("connection reset")
	}
	for _, p := range r.Partitions {
		a.Partitions[p.Partition] = brokers.AlterPartitionResult{LeaderAndISR: kafka.LeaderAndISR{Leader: 1, LeaderEpoch: p.LeaderEpoch, ISR: p.ISR, ZKVersion: p.PartitionEpoch + 1}}
	}
	return a, nil
}

func (s *stepper) ControlledShutdown(context.Context, kafka.Broker, kafka.BrokerID, int64) (kafka.ErrorCode, []kafka.TopicPartition, error) {
	return kafka.NoError, nil, nil
}

func (s *stepper) perform(e brokers.Effect) brokers.Event {
	return brokers.World{Store: s.store, Process: s, Controller: s, Now: s.zk.Time}.Perform(s.t.Context(), e)
}

// performHeld performs the oldest held effect. Its result has yet to reach the broker.
func (s *stepper) performHeld() brokers.Event {
	s.t.Helper()
	if len(s.held) == 0 {
		s.t.Fatal("no effect is held")
	}
	e := s.held[0]
	s.held = s.held[1:]
	return s.perform(e)
}

func (s *stepper) step(evs ...brokers.Event) {
	for queue := s.b.StepAll(s.now, evs); len(queue) > 0; queue = queue[1:] {
		if s.holds(queue[0]) {
			s.held = append(s.held, queue[0])
		} else if ev := s.perform(queue[0]); ev != nil {
			queue = append(queue, s.b.Step(s.now, ev)...)
		}
	}
}

func (s *stepper) pass(d time.Duration) {
	s.now = s.now.Add(d)
	s.step()
}

// put creates a znode anew, so that its version is 0.
func (s *stepper) put(path string, data []byte) {
	s.t.Helper()
	s.zk.Write(s.admin, zkserver.Op{Kind: zkserver.OpDelete, Path: path, Version: -1})
	if err := s.zk.Seed(zkserver.Saved{Path: path, Data: data}); err != nil {
		s.t.Fatal(err)
	}
}

// lead makes the first replica leader of t-0 in epoch 0, alone in the ISR.
func (s *stepper) lead(replicas ...kafka.BrokerID) { s.create(t0, replicas...) }

// create is lead for any partition.
func (s *stepper) create(tp kafka.TopicPartition, replicas ...kafka.BrokerID) {
	state := &control.PartitionState{TopicPartition: tp, ReplicaAssignment: kafka.ReplicaAssignment{Replicas: replicas},
		Leadership: kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: replicas[0], ISR: replicas[:1]}, ControllerEpoch: 4}}
	s.put(zkpaths.PartitionStatePath(tp), zkpaths.EncodePartitionState(state.Leadership))
	m := &control.Metadata{Partitions: []*control.PartitionState{state}}
	for _, id := range append(slices.Clone(replicas), 9) {
		m.LiveBrokers = append(m.LiveBrokers, kafka.Broker{ID: id, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "h", Port: int32(id)}}})
	}
	for _, r := range []control.Request{&control.UpdateMetadataRequest{Header: fromController, Metadata: m},
		&control.LeaderAndISRRequest{Header: fromController, Partitions: m.Partitions}} {
		s.step(brokers.Control{Request: r, Reply: func(control.Response) {}})
	}
}

// deletion is the StopReplica that deletes t-0. It counts its answers.
func deletion(answers *int) brokers.Event {
	return brokers.Control{Request: &control.StopReplicaRequest{Header: fromController,
		Partitions: []control.StopPartition{{TopicPartition: t0, LeaderEpoch: kafka.EpochDuringDelete, Delete: true}}},
		Reply: func(control.Response) { *answers++ }}
}

// firstFetch is a follower's fetch of an empty t-0, with which it qualifies for the ISR.
func firstFetch(follower kafka.BrokerID) brokers.Event {
	return brokers.Fetch{Request: &brokers.FetchRequest{Replica: follower, ReplicaEpoch: kafka.NoBrokerEpoch,
		Rows: []brokers.FetchRow{{Partition: t0, LeaderEpoch: -1, LastFetchedEpoch: -1}}}, Reply: func([]brokers.FetchResult) {}}
}

// produce returns where the result of n records with acks=all will be.
func (s *stepper) produce(n int) *string {
	result := new("waits")
	s.step(brokers.Produce{Request: producing(n, brokers.AcksAll), Reply: func(r []brokers.ProduceResult) { *result = r[0].Error.String() }})
	return result
}

func (s *stepper) partition() brokers.PartitionSnapshot { return s.b.Snapshot().Partitions[0] }
