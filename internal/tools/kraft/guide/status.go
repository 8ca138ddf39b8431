package guide

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/health"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/configs"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Modes beyond those of package readiness.
const (
	Final   readiness.Mode = "final" // a controller that runs without the migration's settings
	Unknown readiness.Mode = "unknown"
)

// Options configure Read.
type Options struct {
	Check   readiness.Options // Read sets Files and Ask
	Client  *brokermeta.Client
	Configs *configs.Directory // or nil
}

// Status is the result of Read. Its findings are the errors of readiness.Check that hold up the next step.
type Status struct {
	report.Header
	Phase       phase.Phase  `json:"phase,omitempty"`
	Finished    bool         `json:"finished"`
	Brokers     []Server     `json:"brokers"`
	Controllers []Controller `json:"controllers"`
	Next        *Step        `json:"next,omitempty"` // nil if the cluster could not be read
	MayFinalize bool         `json:"may_finalize"`
	Obstacles   []string     `json:"obstacles_to_finalizing"`
}

// Server is a broker or a controller.
type Server struct {
	ID      kafka.BrokerID `json:"id"`
	Mode    readiness.Mode `json:"mode"`
	Address string         `json:"address,omitempty"`
	Trouble string         `json:"trouble,omitempty"` // why its mode is not confirmed
}

// Controller is a KRaft controller.
type Controller struct {
	Server
	Active bool `json:"active"`
}

// Unread returns the status of a cluster whose check ended early.
func Unread(check *readiness.Report) *Status {
	s := &Status{Header: check.Header, Brokers: []Server{}, Controllers: []Controller{}, Obstacles: []string{"the cluster could not be read"}}
	s.Report = "kraft-status"
	return s
}

// Read examines a live cluster. The status is never nil.
func Read(ctx context.Context, root zkmeta.Source, o Options) (*Status, error) {
	// A failure to read is left to the check, which reports it.
	if zk, err := zkmeta.Read(ctx, zkmeta.Chroot(root, o.Check.Source.Chroot)); err == nil && o.Configs != nil {
		brokers := configs.BrokersMigrating
		if phase.Of(zk).Phase == phase.Silent { // the copy is done
			brokers = configs.BrokersKRaft
		}
		o.Check.Files = slices.Concat(o.Configs.Files[brokers], o.Configs.Files[configs.ControllersMigrating])
	}
	o.Check.ReachesBrokers = true // no migration may go on while they may all be down
	f := new(facts)
	o.Check.Ask = func(ctx context.Context, zk *zkmeta.Cluster, parts brokermeta.Parts) *brokermeta.Cluster {
		f.zk, f.answers = zk, o.Client.Ask(ctx, zk, parts|brokermeta.Topics)
		return f.answers
	}
	var err error
	if f.check, err = readiness.Check(ctx, root, o.Check); err != nil || f.check.Phase == "" || f.answers == nil {
		return Unread(f.check), err
	}
	f.askServers(ctx, o)
	if err := ctx.Err(); err != nil {
		return Unread(f.check), err
	}
	return decide(f, o), nil
}

// modeOf returns the mode that a broker has confirmed, or Unknown.
func modeOf(b *brokermeta.Broker) readiness.Mode {
	roles, _ := b.Static("process.roles")
	migration, _ := b.Static("zookeeper.metadata.migration.enable")
	switch {
	case b == nil || !b.Settings.Known:
		return Unknown
	case roles != "":
		return readiness.KRaftMode
	case strings.EqualFold(migration, "true"):
		return readiness.MigrationMode
	}
	return readiness.ZooKeeperMode
}

// brokers returns every broker that ZooKeeper, another broker or the files know.
func (f *facts) brokers(dir *configs.Directory) (all []Server) {
	running := map[kafka.BrokerID]bool{}
	if dir != nil {
		for _, file := range dir.Files[configs.BrokersKRaft] {
			if id, ok := file.ID(); ok {
				running[id] = false
			}
		}
	}
	for _, b := range f.check.Brokers {
		running[b.ID] = b.Mode != readiness.Down && !f.answers.Topics.Known // otherwise the brokers know better
	}
	for _, b := range f.zk.Brokers {
		running[b.ID] = true
	}
	for _, b := range f.answers.Brokers {
		running[b.ID] = true
	}
	for _, id := range slices.Sorted(maps.Keys(running)) {
		b := f.answers.Broker(id)
		s := Server{ID: id, Mode: modeOf(b)}
		switch {
		case !running[id]:
			s.Mode = readiness.Down
		case b == nil:
			s.Trouble = "it is not in ZooKeeper, and no other broker gave its address"
		case b.Err != nil:
			s.Trouble = b.Err.Error()
		case b.Settings.Err != nil:
			s.Address, s.Trouble = b.Address, "DescribeConfigs: "+b.Settings.Err.Error()
		default:
			s.Address = b.Address
		}
		all = append(all, s)
	}
	return all
}

// outOfSync counts the partitions that are not known to have a leader and all replicas in sync. It believes
// the worse of ZooKeeper, which has all topics, and the brokers, which stay current after finalizing.
// A broker that is down is an obstacle of its own.
func (f *facts) outOfSync() int {
	inZooKeeper, atBrokers := 0, 0
	for _, t := range f.zk.Topics {
		for _, p := range t.Partitions {
			stored := health.Partition{Assignment: p.ReplicaAssignment, Leader: p.Leader(), ISR: p.State.Payload.ISR}
			if !t.Deleting && f.check.Phase != phase.Silent && !health.Of(stored).Complete() {
				inZooKeeper++
			}
		}
	}
	for _, t := range f.answers.Topics.Value {
		for _, p := range t.Partitions {
			cached := health.Partition{Assignment: kafka.ReplicaAssignment{Replicas: p.Replicas}, Leader: p.Leader, ISR: p.ISR}
			if !health.Of(cached).Complete() {
				atBrokers++
			}
		}
	}
	return max(inZooKeeper, atBrokers)
}
