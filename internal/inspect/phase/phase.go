package phase

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Phase is a stage of a migration, by the name that the tools print.
type Phase string

// The phases. Meaning describes each.
const (
	None        Phase = "none"
	Null        Phase = "null"
	Prepared    Phase = "prepared"
	Copying     Phase = "copying"
	DualWrite   Phase = "dual-write"
	Silent      Phase = "silent"
	Split       Phase = "split"
	RolledBack  Phase = "rolled-back"
	HalfCleared Phase = "half-cleared"
	Unreadable  Phase = "unreadable"
)

// Meaning describes the phase in a clause.
func (p Phase) Meaning() string {
	return map[Phase]string{
		None:        "no migration to KRaft has begun",
		Null:        "/migration is empty, so a KRaft controller hangs when it reads the node",
		Prepared:    "a KRaft quorum was started and has not taken over",
		Copying:     "the KRaft controller has taken over and has not finished the copy",
		DualWrite:   "the KRaft controller writes each change to ZooKeeper too",
		Silent:      "the KRaft controllers are down or stuck, or the migration is finalized",
		Split:       "a KRaft controller runs without holding /controller",
		RolledBack:  "/migration is left over, so the next migration would delete every topic",
		HalfCleared: "/migration was deleted while a KRaft controller holds /controller",
		Unreadable:  "/migration or /controller cannot be read or decoded",
	}[p]
}

// Pulse is how long /migration must stay unchanged to count as not being written.
const Pulse = 2500 * time.Millisecond

const pollInterval = 100 * time.Millisecond

// State is a phase with the znodes that show it.
type State struct {
	Phase      Phase
	Controller zkmeta.Value[zkpaths.ControllerNode]
	Migration  zkmeta.Value[zkpaths.MigrationState]

	watched bool // by Read
}

// Name returns the phase, or both phases that a single read leaves possible.
func (s State) Name() string {
	switch {
	case !s.watched && s.Phase == Silent:
		return string(DualWrite + " or " + Silent)
	case !s.watched && s.Phase == RolledBack:
		return string(RolledBack + " or " + Split)
	}
	return string(s.Phase)
}

// Describe returns the name with its meaning.
func (s State) Describe() string {
	if !s.watched && s.Phase == Silent {
		return s.Name() + ": one read cannot show whether /migration is being written"
	}
	return s.Name() + ": " + s.Phase.Meaning()
}

// KRaft reports whether a KRaft controller holds /controller.
func (s State) KRaft() bool {
	return s.Controller.Status == zkmeta.Present && s.Controller.Payload.KRaftEpoch >= 0
}

// EmptyNodeOrigin explains a state for which OnlyEmptyNode is true.
const EmptyNodeOrigin = "as zookeeper-security-migration.sh leaves it"

// OnlyEmptyNode reports whether an empty /migration is the only sign of a migration, so none has begun.
func (s State) OnlyEmptyNode() bool {
	return s.Phase == Null && !s.KRaft() && (s.Controller.Status == zkmeta.Present || s.Controller.Status == zkmeta.Missing)
}

// OverMeaning describes a cluster for which Over is true.
const OverMeaning = "the migration is over, if you have finalized it: no broker uses ZooKeeper, and nothing writes to it"

// Over reports whether c is what a finalized migration leaves behind. It looks the same
// if the controllers have failed while no broker is registered, so say that too. If no
// partition has a leader, the brokers stopped before the controllers did.
func (s State) Over(c *zkmeta.Cluster) bool {
	registered, listed := c.Children[zkpaths.BrokerIDs]
	return s.watched && s.Phase == Silent && listed && len(registered) == 0 && slices.ContainsFunc(c.Topics, func(t zkmeta.Topic) bool {
		return slices.ContainsFunc(t.Partitions, func(p zkmeta.Partition) bool { return p.Leader() != kafka.NoLeader })
	})
}

// PredatesQuorum reports whether a broker has been running since before the first
// KRaft controller created /migration. One in migration mode does not start without a quorum.
func PredatesQuorum(b zkmeta.Broker, c *zkmeta.Cluster) bool {
	return b.Status == zkmeta.Present && b.Stat.Czxid < c.Migration.Stat.Czxid
}

// Of returns the state of a cluster that was read once. It cannot see /migration
// change, so it returns Silent for DualWrite and RolledBack for Split.
func Of(c *zkmeta.Cluster) State {
	s := State{Controller: c.Controller, Migration: c.Migration}
	p := c.Problem(zkpaths.Migration)
	s.Phase = s.atRest(p != nil && p.Code != zkpaths.OK)
	return s
}

// atRest returns the phase if /migration does not change. denied is set if
// ZooKeeper refused to return that node.
func (s State) atRest(denied bool) Phase {
	m := s.Migration
	switch {
	case m.Status == zkmeta.Missing && s.KRaft():
		return HalfCleared
	case m.Status == zkmeta.Missing:
		return None
	case m.Status == zkmeta.Unusable && m.Size == 0 && !denied:
		return Null
	case m.Status != zkmeta.Present, s.Controller.Status == zkmeta.Unusable, s.Controller.Status == zkmeta.Unread:
		return Unreadable
	case m.Payload.MetadataOffset > 0 && s.KRaft():
		return Silent
	case m.Payload.MetadataOffset > 0:
		return RolledBack
	case !s.KRaft():
		return Prepared
	case m.Payload.KRaftController < 0:
		return HalfCleared
	}
	return Copying
}

// Watch refines a result of Of by reading the live tree, if that can make a
// difference and the deadline of ctx leaves time for it. On failure it returns s.
func (s State) Watch(ctx context.Context, src zkmeta.Source) (State, error) {
	if deadline, ok := ctx.Deadline(); !s.mayChange() || ok && time.Until(deadline) < Pulse+time.Second {
		return s, nil
	}
	live, err := Read(ctx, src)
	if err != nil {
		return s, err
	}
	return live, nil
}

// Read returns the state of a live tree. Where the phase depends on whether
// /migration is being written, it waits until the node changes or Pulse has passed.
func Read(ctx context.Context, src zkmeta.Source) (State, error) {
	first, err := readOnce(ctx, src)
	if err != nil {
		return State{}, err
	}
	last := first
	for deadline := time.Now().Add(Pulse); last.mayChange(); {
		if ctxtime.Sleep(ctx, pollInterval) != nil {
			return State{}, context.Cause(ctx)
		}
		final := !time.Now().Before(deadline)
		if last, err = readOnce(ctx, src); err != nil {
			return State{}, err
		}
		was, is := first.Migration.Stat, last.Migration.Stat
		switch {
		case last.Phase != first.Phase || is.Czxid != was.Czxid:
			first, deadline = last, time.Now().Add(Pulse)
		case is.Version != was.Version && last.Phase == Silent:
			last.Phase = DualWrite
		case is.Version != was.Version && last.Phase == RolledBack:
			last.Phase = Split
		case final:
			return last, nil
		}
	}
	return last, nil
}

// mayChange reports whether a write to /migration would show another phase. A KRaft
// controller claims /controller just before it writes its id into /migration.
func (s State) mayChange() bool {
	return s.Phase == Silent || s.Phase == RolledBack || s.Phase == HalfCleared && s.Migration.Status == zkmeta.Present
}

func readOnce(ctx context.Context, src zkmeta.Source) (State, error) {
	nodes, err := src.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetData, Path: zkpaths.Controller}, {Op: zkpaths.GetData, Path: zkpaths.Migration}})
	if err != nil {
		return State{}, fmt.Errorf("read %s: %w", zkpaths.Migration, err)
	}
	s := State{Controller: decode(nodes[0], zkpaths.DecodeController), Migration: decode(nodes[1], zkpaths.DecodeMigration), watched: true}
	s.Phase = s.atRest(nodes[1].Code != zkpaths.OK)
	return s, nil
}

func decode[T any](n zkpaths.Node, parse func([]byte) (T, error)) zkmeta.Value[T] {
	v := zkmeta.Value[T]{Stat: n.Stat, Size: int32(len(n.Data)), Status: zkmeta.Unusable}
	if n.Code == zkpaths.NoNode {
		v.Status = zkmeta.Missing
	} else if payload, err := parse(n.Data); err == nil && n.Code == zkpaths.OK {
		v.Payload, v.Status = payload, zkmeta.Present
	}
	return v
}
