package controller

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A cluster that migrates to KRaft has another kind of controller, which writes
// what it does to ZooKeeper as well. It holds /controller by a persistent node,
// and changes /migration at least twice a second. This process never writes
// /migration, and reads it at elections only: a watch would fire all the time.

const (
	// migrationPulse is how long /migration must stay unchanged for the KRaft controller to count as gone.
	migrationPulse = 2500 * time.Millisecond
	// migrationPoll is the interval at which /migration is read meanwhile, since a rollback deletes it.
	migrationPoll = 250 * time.Millisecond
	// splitRecheck is the delay before a running one is checked again.
	splitRecheck = 30 * time.Second
)

// migrationProbe holds the last read of /migration.
type migrationProbe struct {
	exists  bool // at the last election
	czxid   int64
	version int32
	at      time.Time // zero: not read yet
	waiting bool      // for the second read
	split   bool      // logSplit has logged
	warned  int64     // the czxid that warnLeftoverMigration logged last
}

// kraftIsGone reports whether no KRaft controller is running. If one may be, it schedules another check.
func (c *Controller) kraftIsGone(ctx context.Context) (bool, error) {
	n, err := c.readOne(ctx, zkpaths.GetData, zkpaths.Migration, false)
	if err != nil {
		return false, err
	}
	m := &c.candidacy.migration
	m.exists = n.Code != zkpaths.NoNode
	state, err := zkpaths.DecodeMigration(n.Data)
	if n.Code != zkpaths.OK || len(n.Data) == 0 || err == nil && state.MetadataOffset <= 0 {
		m.at, m.waiting = time.Time{}, false
		return true, nil // none, or none that has begun
	}
	now := c.opts.Now()
	same := !m.at.IsZero() && m.czxid == n.Stat.Czxid && m.version == n.Stat.Version
	switch {
	case same && now.Sub(m.at) >= migrationPulse:
		m.waiting, m.split = false, false
		return true, nil
	case same, m.waiting && now.Sub(m.at) < migrationPulse:
		c.scheduleElection(min(migrationPoll, migrationPulse-now.Sub(m.at)), events.Reelect{})
		return false, nil
	case m.waiting && now.Sub(m.at) < 2*migrationPulse:
		m.waiting, m.at = false, time.Time{}
		c.logSplit(state)
		c.scheduleElection(splitRecheck, events.Reelect{})
		return false, nil
	}
	m.czxid, m.version, m.at, m.waiting = n.Stat.Czxid, n.Stat.Version, now, true
	c.scheduleElection(migrationPoll, events.Reelect{})
	return false, nil
}

// logSplit logs once that /controller is missing while a KRaft controller is running.
func (c *Controller) logSplit(state zkpaths.MigrationState) {
	if c.candidacy.migration.split {
		return
	}
	c.candidacy.migration.split = true
	c.log.WithFields(logrus.Fields{"path": zkpaths.Migration, "phase": "split",
		"remedy": "restart the active KRaft controller: it claims the role again"}).
		Errorf("/controller is missing, but a KRaft controller (%d, epoch %d) is still writing /migration: after an election its changes would no longer reach ZooKeeper. Not standing for election",
			state.KRaftController, state.KRaftEpoch)
}

// warnLeftoverMigration warns once about a /migration that remains after a rollback.
func (c *Controller) warnLeftoverMigration() {
	m := &c.candidacy.migration
	if m.at.IsZero() || m.warned == m.czxid {
		return
	}
	m.warned = m.czxid
	c.log.WithFields(logrus.Fields{"path": zkpaths.Migration, "phase": "rolled-back",
		"remedy": "run zkcontroller zk delete /migration before any KRaft controller starts"}).
		Warn("/migration is left over from a migration that was rolled back: the next one would skip the copy and delete every topic")
}

// heldByKRaft reports whether /controller is a KRaft controller's, whose id may equal ours.
func heldByKRaft(node zkpaths.Node) bool {
	holder, err := zkpaths.DecodeController(node.Data)
	return err == nil && holder.KRaftEpoch != zkpaths.NoKRaftEpoch
}

// standBy logs once which other controller is active.
func (c *Controller) standBy(node zkpaths.Node) {
	holder, err := zkpaths.DecodeController(node.Data)
	if c.active || node.Code != zkpaths.OK || err != nil {
		return // an unreadable node has been reported
	}
	kraft := holder.KRaftEpoch != zkpaths.NoKRaftEpoch
	c.candidacy.afterKRaft = kraft
	if c.candidacy.holder == node.Stat.Czxid {
		return
	}
	c.candidacy.holder, c.candidacy.migration.split = node.Stat.Czxid, false
	since := time.UnixMilli(node.Stat.Mtime).UTC().Format(time.RFC3339)
	switch {
	case kraft:
		c.log.Infof("a KRaft controller (%d, epoch %d) is in charge: this cluster is migrating. Standing by", holder.Broker, holder.KRaftEpoch)
	case holder.Broker == c.opts.ID:
		c.log.Infof("standing by: an earlier session of controller %d holds the role since %s, until it ends", holder.Broker, since)
	default:
		c.log.Infof("standing by: controller %d is in charge since %s", holder.Broker, since)
	}
}

// raiseEpochAboveStates raises /controller_epoch above the epoch of every state. A KRaft controller writes its own
// epoch into states; while that is higher than ours, no leader can be elected.
func (c *Controller) raiseEpochAboveStates(ctx context.Context) error {
	highest := int32(0)
	c.state.EachPartition(func(p *statemachine.Partition) {
		if p.HasLeadership && p.ControllerEpoch < implausibleEpoch {
			highest = max(highest, p.ControllerEpoch)
		}
	})
	if highest < c.state.Epoch {
		return nil
	}
	epoch := highest + 1
	version, err := c.raiseEpoch(ctx, epoch)
	if err != nil {
		return err
	}
	c.log.WithFields(logrus.Fields{"controller_epoch": epoch, "was": c.state.Epoch}).
		Warn("partitions were written by a controller of a later epoch than ours, as after a migration that was rolled back; continuing above it")
	c.state.Epoch, c.state.EpochVersion = epoch, version
	c.lastEpoch = max(c.lastEpoch, epoch)
	return nil
}

// raiseEpoch sets /controller_epoch during a term and returns its new znode version.
func (c *Controller) raiseEpoch(ctx context.Context, epoch int32) (int32, error) {
	w := []zkpaths.Write{{Op: zkpaths.Set, Path: zkpaths.ControllerEpoch, Data: zkpaths.EncodeEpoch(epoch), Version: c.state.EpochVersion}}
	for range maxRetries {
		out, err := c.store.Transact(ctx, w)
		if errors.Is(err, zkpaths.ErrUnknownOutcome) {
			n, err := c.readOne(ctx, zkpaths.GetData, zkpaths.ControllerEpoch, false)
			switch {
			case err != nil:
				return 0, err
			case n.Code == zkpaths.OK && n.Stat.Version == w[0].Version:
				continue // it did not happen
			case n.Code == zkpaths.OK && n.Stat.Version == w[0].Version+1 && bytes.Equal(n.Data, w[0].Data):
				return n.Stat.Version, nil
			}
			return 0, zkpaths.ErrControllerMoved
		}
		if err != nil {
			return 0, err
		}
		c.rec.writes(w, out)
		switch out[0].Code {
		case zkpaths.OK:
			return out[0].Version, nil
		case zkpaths.BadVersion:
			return 0, zkpaths.ErrControllerMoved
		case zkpaths.NoNode:
			return 0, zkpaths.ErrFenceLost
		}
		return 0, out[0].Error(zkpaths.ControllerEpoch)
	}
	return 0, fmt.Errorf("%s: the connection was lost each of the %d times that it was to be written", zkpaths.ControllerEpoch, maxRetries)
}

// warnOldRequests warns about requests below /admin that may date from a migration, when no controller read them.
// Like Kafka, we execute them after a rollback, however old they are.
func (c *Controller) warnOldRequests(ctx context.Context) error {
	if !c.candidacy.migration.exists && !c.candidacy.afterKRaft {
		return nil
	}
	list, err := c.readOne(ctx, zkpaths.GetChildren, zkpaths.DeleteTopics, false)
	if err != nil {
		return err
	}
	paths := []string{zkpaths.ReassignPartitions, zkpaths.PreferredElection}
	for _, topic := range list.Children {
		paths = append(paths, zkpaths.DeleteTopicPath(topic))
	}
	nodes, err := c.read(ctx, readsOf(zkpaths.Exists, paths, func(path string) string { return path }, false))
	if err != nil {
		return err
	}
	c.candidacy.afterKRaft = false
	for i, n := range nodes {
		if n.Code != zkpaths.OK {
			continue
		}
		age := c.wallClock().Sub(time.UnixMilli(n.Stat.Mtime)).Round(time.Second)
		c.log.WithFields(logrus.Fields{"path": paths[i], "age": age.String()}).
			Warn(fmt.Sprintf("%s was written %v ago, perhaps while a KRaft controller was in charge; it is carried out now", paths[i], age))
	}
	return nil
}
