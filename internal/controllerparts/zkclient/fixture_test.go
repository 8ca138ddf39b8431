package zkclient_test

import (
	"context"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/explain"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/settings"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/zkclient"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

type (
	nodes = []zkpaths.Node
	reads = []zkpaths.Read
)

var (
	found   = zkpaths.Node{}
	missing = zkpaths.Node{Code: zkpaths.NoNode}
	denied  = zkpaths.Node{Code: zkpaths.NoAuth}
)

func holding(data string) zkpaths.Node { return zkpaths.Node{Data: []byte(data)} }

// zooKeeper gives its answers in order, to reads and writes alike. After the last one, its session has expired.
type zooKeeper struct {
	answers nodes
	reads   reads
}

func (z *zooKeeper) next(n int) (nodes, error) {
	if n > len(z.answers) {
		return nil, zkpaths.ErrSessionExpired
	}
	answers := z.answers[:n]
	z.answers = z.answers[n:]
	return answers, nil
}

func (z *zooKeeper) Read(_ context.Context, rs reads) (nodes, error) {
	z.reads = append(z.reads, rs...)
	return z.next(len(rs))
}

func (z *zooKeeper) Write(ctx context.Context, _ int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	return z.Transact(ctx, writes)
}

func (z *zooKeeper) Transact(_ context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	answers, err := z.next(len(writes))
	return slicesx.Map(answers, func(n zkpaths.Node) zkpaths.Outcome { return zkpaths.Outcome{Code: n.Code} }), err
}

// fixture is a Client with the memory of a controller around it.
type fixture struct {
	*zkclient.Client
	zk     zooKeeper
	queued []events.Event
}

func (f *fixture) Put(ev events.Event) { f.queued = append(f.queued, ev) }

func newFixture(answers ...zkpaths.Node) *fixture {
	log, repeats := logging.Discard(logrus.PanicLevel), new(logging.Repeats)
	state := statemachine.NewContext(statemachine.Options{RecoveryState: true, Deletion: true})
	problems := problem.NewReporter(log, repeats)
	damaged := problem.NewDamage(problems, log)
	recorder := record.New(state, time.Now, nil, false)
	_, leaderLog := record.NewStateChangeLogger(state, log, repeats, recorder, nil)

	f := &fixture{zk: zooKeeper{answers: answers}}
	f.Client = zkclient.New(zkclient.Deps{
		Settings:  &settings.Settings{Version: kafka.V3_9IV0},
		State:     state,
		Queue:     f,
		Session:   new(zkclient.Session),
		Damage:    damaged,
		Reporters: explain.Reporters{LeaderLog: leaderLog, Recorder: recorder},
	})
	f.Session.Connect(&f.zk)
	return f
}

// report makes a znode unusable.
func (f *fixture) report(path string) { f.Damage.ReportUnusable(path, "is damaged", "repair it") }
