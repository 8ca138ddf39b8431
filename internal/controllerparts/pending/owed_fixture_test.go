package pending

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"
	logtest "github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

type ids = []kafka.BrokerID

const dir = "/admin/zkcontroller_delete_replicas"

// znodes is the part of ZooKeeper that has the notes, by path.
type znodes map[string]zkpaths.Node

func (z znodes) children() (names []string) {
	for _, p := range z.paths() {
		if p != dir {
			names = append(names, path.Base(p))
		}
	}
	return names
}

func (z znodes) paths() []string { return slices.Sorted(maps.Keys(z)) }

func (z znodes) has(path string) bool {
	_, ok := z[path]
	return ok
}

func (z znodes) read(r zkpaths.Read) zkpaths.Node {
	switch {
	case !z.has(r.Path):
		return zkpaths.Node{Code: zkpaths.NoNode}
	case r.Op == zkpaths.GetChildren:
		return zkpaths.Node{Children: z.children()}
	}
	return z[r.Path]
}

func (z znodes) write(w zkpaths.Write) zkpaths.Code {
	switch create := w.Op == zkpaths.Create; {
	case create && z.has(w.Path):
		return zkpaths.NodeExists
	case create && w.Path != dir && !z.has(dir), !create && !z.has(w.Path):
		return zkpaths.NoNode
	case !create && w.Version != zkpaths.AnyVersion:
		return zkpaths.BadVersion
	case w.Op != zkpaths.Delete:
		z[w.Path] = zkpaths.Node{Data: w.Data}
	case w.Path == dir && len(z) > 1:
		return zkpaths.NotEmpty
	default:
		delete(z, w.Path)
	}
	return zkpaths.OK
}

// fixture is a cluster with brokers 1 to 4, whose epochs are 11 to 14. Partition t-0 is on brokers 1 and 2, and broker 1
// leads it in leader epoch 5.
type fixture struct {
	*Owed
	cfg     owedConfig
	state   *statemachine.Context
	p       *statemachine.Partition
	zxid    int64
	zk      znodes
	leaving []kafka.PartitionReplica
	denies  func(zkpaths.Write) bool // may be nil
	writes  []zkpaths.Write
	lines   *logtest.Hook // nil unless the fixture is from withLog
}

var quiet = logging.Discard(logrus.PanicLevel)

func newFixture(log logrus.FieldLogger) *fixture {
	f := &fixture{state: statemachine.NewContext(statemachine.Options{Deletion: true}), zk: znodes{}, zxid: 10}
	for _, id := range (ids{1, 2, 3, 4}) {
		f.register(id)
	}
	f.p = f.addPartition("t", 0)
	f.cfg = owedConfig{State: f.state, Problems: problem.NewReporter(log, &logging.Repeats{})}
	f.cfg.Damage = problem.NewDamage(f.cfg.Problems, log)
	f.cfg.Leaving = func(r kafka.PartitionReplica) bool { return slices.Contains(f.leaving, r) }
	f.failover()
	return f
}

func withLog() *fixture {
	log, lines := logtest.NewNullLogger()
	f := newFixture(log)
	f.lines = lines
	return f
}

func (f *fixture) register(id kafka.BrokerID) {
	f.zxid++
	f.state.SetBroker(kafka.Broker{ID: id, Epoch: f.zxid})
}

func (f *fixture) addPartition(topic string, number int32) *statemachine.Partition {
	p := f.state.SetAssignment(f.state.AddTopic(topic), number, kafka.ReplicaAssignment{Replicas: ids{1, 2}})
	p.Topic.Czxid = 7
	p.SetLeadership(kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: 1, LeaderEpoch: 5, ISR: ids{1, 2}}})
	return p
}

func (f *fixture) elect(id kafka.BrokerID) {
	f.p.Leader = id
	f.p.LeaderEpoch++
}

// deletionOf returns the deletion of a replica that leaves a partition now.
func deletionOf(p *statemachine.Partition, id kafka.BrokerID) Deletion {
	return Deletion{PartitionReplica: kafka.PartitionReplica{TopicPartition: p.TopicPartition, Broker: id}, LeaderEpoch: p.LeaderEpoch}
}

// carryOut makes the writes of a plan and of its correction.
func (f *fixture) carryOut(plan NotePlan) {
	for round := 0; len(plan.Writes) > 0; round++ {
		if round == 2 {
			panic("a third plan: the controller may never stop writing")
		}
		f.writes = append(f.writes, plan.Writes...)
		plan = f.Settle(plan, slicesx.Map(plan.Writes, func(w zkpaths.Write) zkpaths.Outcome {
			if f.denies != nil && f.denies(w) {
				return zkpaths.Outcome{Code: zkpaths.NoAuth}
			}
			return zkpaths.Outcome{Code: f.zk.write(w)}
		}))
	}
}

func (f *fixture) note(ds ...Deletion) { f.carryOut(f.Add(ds)) }

func (f *fixture) endEvent() { f.carryOut(f.RemoveFinished()) }

// failover begins a new term.
func (f *fixture) failover() Inherited {
	f.Owed = newOwed(f.cfg)
	list := f.zk.read(ListNotes)
	work := f.Load(list, slicesx.Map(NoteReads(list), f.zk.read))
	for _, w := range f.RemoveEmptyDir() {
		f.writes = append(f.writes, w)
		f.zk.write(w)
	}
	f.endEvent()
	return work
}

// answerTo returns the answer of a broker that has deleted its replicas.
func answerTo(ds ...Deletion) events.StopReplicaResponse {
	e := events.StopReplicaResponse{Broker: ds[0].Broker, Request: &control.StopReplicaRequest{}, Errors: map[kafka.TopicPartition]kafka.ErrorCode{}}
	for _, d := range ds {
		e.Request.Partitions = append(e.Request.Partitions, control.StopPartition{TopicPartition: d.TopicPartition, LeaderEpoch: d.LeaderEpoch, Delete: true})
		e.Errors[d.TopicPartition] = kafka.NoError
	}
	return e
}

func wantDeletions(t *testing.T, got []Deletion, want ...Deletion) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("the successor repeats %v, want %v", got, want)
	}
}

// wantNote ends the event. Then ZooKeeper must have the note of topic t, or else nothing.
func (f *fixture) wantNote(t *testing.T, kept bool) {
	t.Helper()
	f.endEvent()
	var want []string
	if kept {
		want = []string{dir, dir + "/t"}
	}
	if got := f.zk.paths(); !slices.Equal(got, want) {
		t.Errorf("ZooKeeper has %q, want %q", got, want)
	}
}

// wantWarnings takes a part of each warning or error since its last call. Empty parts are left out.
func (f *fixture) wantWarnings(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	for _, line := range f.lines.AllEntries() {
		if line.Level <= logrus.WarnLevel {
			got = append(got, fmt.Sprint(line.Message, " ", line.Data))
		}
	}
	f.lines.Reset()
	want = slices.DeleteFunc(want, func(part string) bool { return part == "" })
	if !slices.EqualFunc(got, want, strings.Contains) {
		t.Errorf("the warnings are %q, want %q", got, want)
	}
}
