package readiness

import (
	"fmt"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Mode is how a broker runs at present.
type Mode string

const (
	ZooKeeperMode Mode = "zookeeper"              // not restarted with the migration's settings
	MigrationMode Mode = "migration"              // still registered in ZooKeeper
	EitherMode    Mode = "zookeeper-or-migration" // only the broker can tell
	KRaftMode     Mode = "kraft"
	Down          Mode = "down" // it has replicas, and nothing shows that it runs
)

// BrokerMode is the mode of a broker that is registered or has replicas.
type BrokerMode struct {
	ID   kafka.BrokerID `json:"id"`
	Mode Mode           `json:"mode"`
}

// Progress says how far the brokers have come, and whether the controllers may
// restart without ZooKeeper, which cannot be undone.
type Progress struct {
	Brokers     []BrokerMode `json:"brokers,omitempty"`
	Over        bool         `json:"over"` // no broker uses ZooKeeper, and the controllers have stopped writing to it
	MayFinalize bool         `json:"may_finalize"`
	Obstacles   []string     `json:"obstacles_to_finalizing,omitempty"`
}

func (l *look) progress() Progress {
	p := Progress{Brokers: l.modes(), Over: l.over}
	if l.over {
		return p
	}
	add := func(format string, args ...any) { p.Obstacles = append(p.Obstacles, fmt.Sprintf(format, args...)) }
	if l.phase != phase.DualWrite {
		add("the phase is %s, not %s", l.phase, phase.DualWrite)
	}
	if registered := p.In(ZooKeeperMode, MigrationMode, EitherMode); registered != nil {
		add("ZooKeeper is still used by %s", humanize.Brokers(registered))
	}
	if down := p.In(Down); down != nil {
		add("nothing shows that %s can run in KRaft mode", humanize.Brokers(down))
	}
	if len(l.unreadable) > 0 || l.hiddenTopic() != "" {
		add("some znodes could not be read")
	} else if len(p.Brokers) == 0 {
		add("no broker is known to run in KRaft mode")
	}
	var errs []string
	for _, f := range append(l.illness(), l.findings...) {
		if f.Severity == report.Error && f.Name != "finalize-too-early" {
			errs = append(errs, f.Name)
		}
	}
	if errs != nil {
		add("the check finds %s", humanize.List(slicesx.SortedSet(errs)))
	}
	p.MayFinalize = p.Obstacles == nil
	return p
}

// In returns the brokers that are in one of the modes.
func (p Progress) In(modes ...Mode) (ids []kafka.BrokerID) {
	for _, b := range p.Brokers {
		if slices.Contains(modes, b.Mode) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

func (l *look) modes() (all []BrokerMode) {
	modes := map[kafka.BrokerID]Mode{}
	for _, t := range l.topics {
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				// KRaft takes a broker that stops out of every ISR, except as the last member without a leader.
				if state := p.State.Payload; l.copied() && state.Leader >= 0 && slices.Contains(state.ISR, id) {
					modes[id] = KRaftMode
				} else if modes[id] == "" {
					modes[id] = Down
				}
			}
		}
	}
	for _, f := range l.running {
		switch id, _ := f.ID(); {
		case f.Role() == KRaftBroker:
			modes[id] = KRaftMode
		case f.Role() == Broker && f.enabled(keyMigration): // without a session, it still reaches the quorum and stays in sync
			modes[id] = MigrationMode
		case f.Role() == Broker:
			modes[id] = ZooKeeperMode
		}
	}
	for _, b := range l.c.Brokers {
		switch f := brokerFile(l.running, b.ID); {
		case f != nil && f.Role() == Broker && f.enabled(keyMigration):
			modes[b.ID] = MigrationMode
		case f != nil && f.Role() == Broker, l.phase == phase.Prepared && phase.PredatesQuorum(b, l.c):
			modes[b.ID] = ZooKeeperMode
		case l.copied():
			modes[b.ID] = MigrationMode
		default:
			modes[b.ID] = EitherMode
		}
	}
	for _, id := range slices.Sorted(maps.Keys(modes)) {
		all = append(all, BrokerMode{id, modes[id]})
	}
	return all
}
