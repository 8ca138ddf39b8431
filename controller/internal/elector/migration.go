package elector

import (
	"context"
	"fmt"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	// pulse is how long /migration must stay unchanged for the KRaft controller to count as gone.
	pulse = 2500 * time.Millisecond
	// poll is the interval at which /migration is read meanwhile, since a rollback deletes it.
	poll = 250 * time.Millisecond
	// splitRecheck is the delay before a running KRaft controller is checked again.
	splitRecheck = 30 * time.Second
)

// MigrationSigns keeps the controller out of the way of a cluster that migrates to KRaft. It has what a process has
// seen of a migration, and outlives a term.
//
// Such a cluster has another kind of controller, which writes what it does to ZooKeeper as well. It holds /controller
// by a persistent znode, and changes /migration at least twice a second. This process never writes /migration, and
// reads it at elections only: a watch would fire all the time.
type MigrationSigns struct {
	problems *problem.Reporter

	afterKRaft bool // the last other controller was a KRaft controller

	// The last read of /migration.
	exists  bool
	czxid   int64
	version int32
	at      time.Time // zero if no migration has begun
	waiting bool      // for the pulse to pass

	loggedSplit    bool
	warnedLeftover int64 // the czxid
}

// NewMigrationSigns returns a MigrationSigns that has seen nothing.
func NewMigrationSigns(problems *problem.Reporter) *MigrationSigns {
	return &MigrationSigns{problems: problems}
}

// IsKRaftController reports whether /controller is a KRaft controller's, whose id may equal ours.
func IsKRaftController(controller zkpaths.Node) bool {
	holder, err := zkpaths.DecodeController(controller.Data)
	return err == nil && holder.KRaftEpoch != zkpaths.NoKRaftEpoch
}

// SawController notes another holder of /controller, and whether it is a new one.
func (s *MigrationSigns) SawController(controller zkpaths.Node, isNew bool) {
	s.afterKRaft = IsKRaftController(controller)
	if isNew {
		s.loggedSplit = false
	}
}

// Check takes a read of /migration before an election. It returns how long to pause before the next read, or 0 if it
// shows no running KRaft controller. A read that has failed shows none.
func (s *MigrationSigns) Check(n zkpaths.Node, clock func() time.Time) (pause time.Duration) {
	s.exists = n.Code != zkpaths.NoNode
	state, err := zkpaths.DecodeMigration(n.Data)
	notBegun := err == nil && state.MetadataOffset <= 0
	if n.Code != zkpaths.OK || len(n.Data) == 0 || notBegun {
		s.at, s.waiting = time.Time{}, false
		return 0
	}
	now := clock()
	elapsed := now.Sub(s.at)
	same := !s.at.IsZero() && s.czxid == n.Stat.Czxid && s.version == n.Stat.Version
	switch {
	case same && elapsed >= pulse:
		s.waiting, s.loggedSplit = false, false
		return 0
	case same, s.waiting && elapsed < pulse:
		return min(poll, pulse-elapsed)
	case s.waiting && elapsed < 2*pulse: // it has changed, and recently
		s.at, s.waiting = time.Time{}, false
		s.logSplit(state)
		return splitRecheck
	}
	s.czxid, s.version, s.at, s.waiting = n.Stat.Czxid, n.Stat.Version, now, true
	return poll
}

// logSplit logs once that /controller is missing while a KRaft controller is running.
func (s *MigrationSigns) logSplit(state zkpaths.MigrationState) {
	if s.loggedSplit {
		return
	}
	s.loggedSplit = true
	reason := fmt.Sprintf("a KRaft controller (%d, epoch %d) is still writing /migration", state.KRaftController, state.KRaftEpoch)
	message := "/controller is missing, but " + reason + ": after an election its changes would no longer reach ZooKeeper. Not standing for election"
	s.problems.Report(problem.Failure(message, logrus.Fields{"phase": "split"}), problem.Problem{
		Subject: "the election", Outcome: problem.Waits, Path: zkpaths.Migration,
		Reason: reason, Remedy: "restart the active KRaft controller: it claims the role again",
	})
}

// WarnOfLeftover warns once about a /migration that remains after a rollback.
func (s *MigrationSigns) WarnOfLeftover() {
	if s.at.IsZero() || s.warnedLeftover == s.czxid {
		return
	}
	s.warnedLeftover = s.czxid
	const reason = "is left over from a migration that was rolled back: the next one would skip the copy and delete every topic"
	s.problems.Report(problem.Warning(zkpaths.Migration+" "+reason, logrus.Fields{"phase": "rolled-back"}),
		problem.At(zkpaths.Migration, problem.Ignored, reason, "run zkcontroller zk delete /migration before any KRaft controller starts"))
}

// ZnodeReader reads znodes.
type ZnodeReader func(context.Context, []zkpaths.Read) ([]zkpaths.Node, error)

// WarnOfOldRequests warns about requests below /admin that may date from a migration, when no controller read them.
// Like Kafka, we execute them after a rollback, however old they are.
func (s *MigrationSigns) WarnOfOldRequests(ctx context.Context, read ZnodeReader, wallClock func() time.Time) error {
	if !s.exists && !s.afterKRaft {
		return nil
	}
	markers, err := read(ctx, []zkpaths.Read{{Op: zkpaths.GetChildren, Path: zkpaths.DeleteTopics}})
	if err != nil {
		return err
	}
	paths := []string{zkpaths.ReassignPartitions, zkpaths.PreferredElection}
	paths = append(paths, slicesx.Map(markers[0].Children, zkpaths.DeleteTopicPath)...)
	nodes, err := read(ctx, slicesx.Map(paths, func(path string) zkpaths.Read { return zkpaths.Read{Op: zkpaths.Exists, Path: path} }))
	if err != nil {
		return err
	}
	s.afterKRaft = false
	for i, n := range nodes {
		if n.Code != zkpaths.OK {
			continue
		}
		age := wallClock().Sub(time.UnixMilli(n.Stat.Mtime)).Round(time.Second)
		written := fmt.Sprintf("was written %v ago, perhaps while a KRaft controller was in charge", age)
		s.problems.Report(problem.Warning(paths[i]+" "+written+"; it is carried out now", logrus.Fields{"age": age.String()}),
			problem.At(paths[i], problem.Accepted, "it "+written, "check that its effect is still wanted"))
	}
	return nil
}
