package clusteradmin

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func (a ByZnode) CheckHealth(ctx context.Context, broker kafka.BrokerID) error {
	if _, ok, err := adminzk.Get(ctx, a.Store, zkpaths.Controller); !ok {
		return cmp.Or(err, errNoController)
	}
	return checkRegistered(ctx, a, broker)
}

// UnfinishedRecovery is what commands say while "recover build" has not written all znodes.
const UnfinishedRecovery = `a recovery is unfinished, so topics may be missing; let "zkcontroller recover build" finish, or run it again`

// IsRebuilding reports whether admin reads znodes that are known to be an UnfinishedRecovery. Brokers do not start on those.
func IsRebuilding(ctx context.Context, admin Reader) bool {
	a, ok := admin.(ByZnode)
	if !ok {
		return false
	}
	node, _, _ := adminzk.Get(ctx, a.Store, zkpaths.ClusterID) // the command does not depend on it
	return string(node.Data) == zkmeta.RebuildGuard
}

// Status reads the cluster once. Unreadable znodes are listed in Problems.
func (a ByZnode) Status(ctx context.Context) (*Status, error) {
	c, err := zkmeta.Read(ctx, a.Store)
	if err != nil {
		return nil, fmt.Errorf("read the cluster: %w", err)
	}
	s := newStatus()
	if c.Rebuilding() {
		s.Problems = append(s.Problems, UnfinishedRecovery)
	}
	s.addController(c)
	s.addBrokers(c)
	s.addProblems(c, zkpaths.BrokerTopics)
	topics := topicViews(c, c.Children[zkpaths.BrokerTopics])
	addSurroundings(topics, c)
	for _, t := range topics {
		s.add(t)
	}
	s.addDownBrokers(topics)
	s.addPending(c, topics)
	if err := a.addUnserved(ctx, s, c, topics); err != nil {
		return s, err
	}
	if err := a.addMigration(ctx, s, c); err != nil {
		return s, err
	}
	s.addProbes(probingClient(a.Login).Ask(ctx, c, 0))
	a.addMisplaced(ctx, s, c) // last, so that slow reads leave the others their time
	return s, nil
}

// addProblems adds those of the given znodes. Problems of znodes that status does
// not show must not change its exit code.
func (s *Status) addProblems(c *zkmeta.Cluster, paths ...string) {
	for _, path := range paths {
		if p := c.Problem(path); p != nil {
			s.Problems = append(s.Problems, p.Err.Error())
		}
	}
}

func (s *Status) addController(c *zkmeta.Cluster) {
	s.addProblems(c, zkpaths.Controller, zkpaths.ControllerEpoch)
	if c.Controller.Status == zkmeta.Present {
		s.Controller = &statusController{ID: c.Controller.Payload.Broker}
		if mtime := c.Controller.Stat.Mtime; mtime != 0 { // some snapshot formats have no times
			s.Controller.Since = time.UnixMilli(mtime).UTC()
		}
	}
	if c.ControllerEpoch.Status == zkmeta.Present {
		s.Epoch = new(c.ControllerEpoch.Payload)
	}
}

func (s *Status) addBrokers(c *zkmeta.Cluster) {
	s.addProblems(c, zkpaths.BrokerIDs)
	for _, name := range c.Children[zkpaths.BrokerIDs] {
		if _, ok := zkpaths.ParseBrokerID(name); !ok {
			s.Problems = append(s.Problems, fmt.Sprintf("%s/%s: not a broker id (remove the node)", zkpaths.BrokerIDs, name))
		}
	}
	for _, b := range c.Brokers {
		if b.Status != zkmeta.Present {
			s.addProblems(c, zkpaths.BrokerPath(b.ID))
			continue
		}
		v := StatusBroker{ID: b.ID, Epoch: b.Payload.Epoch, Rack: b.Payload.Rack, Endpoints: []string{}}
		for _, e := range b.Payload.Endpoints {
			v.Endpoints = append(v.Endpoints, e.Listener+"://"+net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))))
		}
		s.Brokers = append(s.Brokers, v)
	}
}

func (s *Status) addPending(c *zkmeta.Cluster, topics []Topic) {
	s.addProblems(c, zkpaths.ReassignPartitions, zkpaths.DeleteTopics, zkpaths.PreferredElection)
	s.setReassignments(joinOngoing(topics, c.Reassignments.Payload))
	s.Deletions = append([]string{}, c.Children[zkpaths.DeleteTopics]...)
	s.Elections, s.Notifications = []string{}, map[string]int{}
	for _, tp := range c.Elections.Payload {
		s.Elections = append(s.Elections, tp.String())
	}
	for _, path := range []string{zkpaths.ISRNotifications, zkpaths.LogDirNotifications} {
		s.addProblems(c, path)
		s.Notifications[strings.TrimPrefix(path, "/")] = c.NumChildren[path]
	}
}
