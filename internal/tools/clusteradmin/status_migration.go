package clusteradmin

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// longCopy is the time after which a copy of the metadata counts as a problem.
const longCopy = time.Minute

// statusMigration is the state of a migration to KRaft. Unknown numbers are -1.
type statusMigration struct {
	Phase           phase.Phase    `json:"phase"`
	KRaftController kafka.BrokerID `json:"kraft_controller"`
	KRaftEpoch      int32          `json:"kraft_epoch"`
	Offset          int64          `json:"offset"`
	Over            bool           `json:"over"` // see phase.State.Over

	name     string
	unproven bool   // brokers depend on requests of the KRaft controller, which ZooKeeper does not show
	written  string // how long ago /migration changed, if that is known
}

// addMigration adds the phase of a migration, and a problem if it needs attention.
func (a ByZnode) addMigration(ctx context.Context, s *Status, c *zkmeta.Cluster) (err error) {
	state, now := phase.Of(c), time.UnixMilli(c.Mtime)
	if !a.FromSnapshot {
		if state, err = state.Watch(ctx, a.Store); err != nil {
			return err
		}
		now = time.Now()
	}
	m := &statusMigration{Phase: state.Phase, KRaftController: -1, KRaftEpoch: -1, Offset: -1, name: state.Name()}
	m.Over, m.unproven = state.Over(c), state.Phase == phase.DualWrite && len(c.Brokers) > 0
	if node := state.Migration; node.Status == zkmeta.Present {
		m.KRaftController, m.KRaftEpoch, m.Offset = node.Payload.KRaftController, node.Payload.KRaftEpoch, node.Payload.MetadataOffset
		if !a.FromSnapshot {
			m.written = formatAge(now.Sub(time.UnixMilli(node.Stat.Mtime)))
		}
	}
	if state.KRaft() {
		m.KRaftController, m.KRaftEpoch = state.Controller.Payload.Broker, state.Controller.Payload.KRaftEpoch
	}
	s.Migration = m
	switch state.Phase {
	case phase.Null, phase.Split, phase.RolledBack, phase.HalfCleared:
		s.Problems = append(s.Problems, state.Phase.Meaning()+`; run "doctor"`)
	case phase.Copying:
		if now.Sub(time.UnixMilli(state.Controller.Stat.Mtime)) > longCopy {
			s.Problems = append(s.Problems, "the copy to KRaft has taken over a minute; read the KRaft controller's log")
		}
	case phase.None, phase.Prepared, phase.DualWrite, phase.Silent, phase.Unreadable:
	}
	return nil
}

func formatAge(age time.Duration) string {
	if age < time.Minute {
		return fmt.Sprintf("%.1f s", max(age, 0).Seconds()) // ZooKeeper's clock may be ahead
	}
	return age.Round(time.Second).String()
}

func (m *statusMigration) String() string {
	text := strings.ReplaceAll(m.name, "-", " ")
	if m.Offset > 0 {
		text += fmt.Sprintf(", offset %d", m.Offset)
	}
	if m.written != "" {
		text += ", written " + m.written + " ago"
	}
	switch {
	case m.Over:
		return "over, if you have finalized it; otherwise the KRaft controllers are down or stuck (" + text + ")"
	case m.unproven:
		return text + `; "doctor" shows whether the brokers answer`
	}
	return text
}

// Steady returns the status without the values that change in an idle cluster.
func (s Status) Steady() *Status {
	if s.Migration != nil {
		s.Migration = new(*s.Migration)
		s.Migration.Offset, s.Migration.written = 0, ""
	}
	return &s
}
