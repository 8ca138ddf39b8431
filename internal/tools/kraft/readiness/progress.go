package readiness

import (
	"fmt"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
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
	p := Progress{Brokers: l.modes()}
	if l.phase != phase.DualWrite {
		p.Obstacles = append(p.Obstacles, fmt.Sprintf("the phase is %s, not %s", l.phase, phase.DualWrite))
	}
	if hidden := l.hiddenTopic(); hidden != "" || slices.Contains(l.unreadable, zkpaths.BrokerIDs) {
		p.Obstacles = append(p.Obstacles, "some brokers or topics could not be read")
	}
	for _, b := range p.Brokers {
		if b.Mode != KRaftMode {
			p.Obstacles = append(p.Obstacles, fmt.Sprintf("broker %d does not run in KRaft mode", b.ID))
		}
	}
	p.MayFinalize = p.Obstacles == nil
	return p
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
	for _, b := range l.c.Brokers {
		switch {
		case l.copied():
			modes[b.ID] = MigrationMode
		case l.phase == phase.Prepared && b.Stat.Czxid < l.c.Migration.Stat.Czxid:
			modes[b.ID] = ZooKeeperMode
		default:
			modes[b.ID] = EitherMode
		}
	}
	for _, id := range slices.Sorted(maps.Keys(modes)) {
		all = append(all, BrokerMode{id, modes[id]})
	}
	return all
}
