package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/node/candidacy"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// Reassign asks for a partition's new replicas through /admin/reassign_partitions. It returns when the controller has
// started the reassignment and the live brokers know of it, or with the reason why the controller has refused it.
// The target must pass reassignment.CheckTarget.
func (c *Cluster) Reassign(ctx context.Context, tp kafka.TopicPartition, target []kafka.BrokerID) error {
	if err := c.checkReassignment(tp, target); err != nil {
		return err
	}
	var refusal atomic.Pointer[problem.Problem]
	defer c.Notes.Problems.Watch(func(p problem.Problem) {
		ofEntry := p.Path == zkpaths.ReassignPartitions && p.Topic == tp.Topic && slices.Contains(p.Partitions, tp.Partition)
		if ofEntry && p.Outcome == problem.Refused {
			refusal.Store(&p)
		}
	})()
	s, end, err := c.Session(ctx)
	if err != nil {
		return err
	}
	defer end()

	// The controller takes finished entries out of the znode, and compares only its version when it does. A znode
	// that is replaced in between can have the same version, and would lose our entry. So we write between two events.
	err = c.pollController(ctx, func(ctrl *controller.Controller) (bool, error) {
		if len(ctrl.State().Brokers()) == 0 {
			return false, errkind.NotNow("%s cannot be reassigned while all brokers are down; start one", tp)
		}
		return c.addToPlan(ctx, s, zkpaths.Reassignment{Partition: tp, Replicas: target})
	})
	if err != nil {
		return err
	}
	err = c.pollController(ctx, func(ctrl *controller.Controller) (bool, error) {
		if p := refusal.Load(); p != nil {
			return false, errkind.NotNow("%s", p)
		}
		state := ctrl.State()
		started := state.Moving(tp) && slices.Equal(state.Partition(tp).Assignment.Target(), target)
		return started || c.plannedTarget(tp) == nil, nil
	})
	if err != nil {
		return err
	}
	defer c.endOutdatedHolds(tp)
	return c.AwaitMetadata(ctx)
}

func (c *Cluster) checkReassignment(tp kafka.TopicPartition, target []kafka.BrokerID) error {
	if _, err := c.Replicas(tp); err != nil {
		return err
	}
	if err := c.CheckBrokers(target...); err != nil { // the controller would wait for such a broker forever
		return err
	}
	if c.claimedByKRaft() || c.controlledFromOutside() {
		return errkind.NotNow("the controller runs outside this cluster; reassign %s with an admin client", tp)
	}
	return nil
}

// pollController is like Poll, but calls done between two events of the active controller. If that controller
// resigns, done may be called again after it has returned true.
func (c *Cluster) pollController(ctx context.Context, done func(*controller.Controller) (bool, error)) error {
	return c.Poll(ctx, func() (bool, error) {
		active := c.handover.InCharge()
		if active == nil {
			return false, c.Ended()
		}
		bounded, cancel := context.WithTimeout(ctx, candidacy.HandoverTimeout) // a controller that resigns drops its queue
		defer cancel()
		var ok bool
		var err error
		if !active.Inspect(bounded, func(ctrl *controller.Controller) {
			if bounded.Err() == nil && ctrl.Gauges().Ready {
				ok, err = done(ctrl)
			}
		}) {
			return false, nil
		}
		return ok, err
	})
}

// addToPlan puts an entry into /admin/reassign_partitions, and keeps those of other partitions. It returns false if
// another client has written the znode meanwhile.
func (c *Cluster) addToPlan(ctx context.Context, s *zkstore.Session, entry zkpaths.Reassignment) (added bool, err error) {
	const path = zkpaths.ReassignPartitions
	policy := reassignment.PolicyOf(c.Version())
	var entries []zkpaths.Reassignment
	var writes []zkpaths.Write
	if data, stat, exists := c.znode(path); exists {
		if entries, err = zkpaths.DecodeReassignments(data, policy.Strict()); err != nil {
			return false, errkind.NotNow("another client's request is in the way: %v", err)
		}
		// From 2.4 on, the controller ignores a change in place.
		writes = append(writes, zkpaths.Write{Op: zkpaths.Delete, Path: path, Version: stat.Version})
	}
	switch i := slices.IndexFunc(entries, func(e zkpaths.Reassignment) bool { return e.Partition == entry.Partition }); {
	case i < 0:
		entries = append(entries, entry)
	case slices.Equal(entries[i].Replicas, entry.Replicas):
		return true, nil
	case policy == reassignment.TwelveSteps:
		return false, errkind.NotNow("%s is already being reassigned to %s, which cannot be changed below protocol version 2.4; wait until that has ended",
			entry.Partition, humanize.BrokerList(entries[i].Replicas))
	default:
		entries[i] = entry
	}
	writes = append(writes, zkpaths.Write{Op: zkpaths.Create, Path: path, Data: zkpaths.EncodeReassignments(entries)})
	outcomes, err := s.Transact(ctx, writes)
	if err != nil {
		return false, fmt.Errorf("write %s: %w", path, err)
	}
	for _, out := range outcomes {
		switch out.Code {
		case zkpaths.OK, zkpaths.Failed: // the refused write of a transaction makes the others fail
		case zkpaths.NodeExists, zkpaths.NoNode, zkpaths.BadVersion:
			return false, nil
		default:
			return false, out.Error(path)
		}
	}
	return outcomes[0].OK(), outcomes[0].Error(path)
}

// plannedTarget returns the replicas that /admin/reassign_partitions has for a partition, or nil.
func (c *Cluster) plannedTarget(tp kafka.TopicPartition) []kafka.BrokerID {
	// A znode that is missing or unreadable asks for nothing.
	entries, _ := zkpaths.DecodeReassignments(c.data(zkpaths.ReassignPartitions), reassignment.PolicyOf(c.Version()).Strict())
	for _, e := range entries {
		if e.Partition == tp {
			return e.Replicas
		}
	}
	return nil
}

// reassignmentOf reports whether a reassignment of a partition is requested or running, and returns the replicas that
// the partition has afterward.
func (c *Cluster) reassignmentOf(tp kafka.TopicPartition) (target []kafka.BrokerID, running bool, err error) {
	planned := c.plannedTarget(tp) // first, because an entry is removed after the last write of the topic's znode
	a, err := c.assignmentOf(tp)
	if err != nil {
		return nil, false, err
	}
	if planned != nil {
		return planned, true, nil
	}
	return a.Target(), a.Reassigning(), nil
}

// AwaitReassignment ends a partition's hold, waits until it has no reassignment, and returns its replicas. If ctx ends
// first, it returns the target with the error. It checks once even if ctx has ended.
func (c *Cluster) AwaitReassignment(ctx context.Context, tp kafka.TopicPartition) (target []kafka.BrokerID, err error) {
	c.endHolds(func(h *hold) bool { return h.tp == tp })
	ended := func() (bool, error) {
		var running bool
		if !c.o.external.Answers(func() { target, running, err = c.reassignmentOf(tp) }) {
			return false, nil
		}
		return !running, err
	}
	if ok, _ := ended(); !ok {
		err = c.Poll(ctx, ended)
	}
	return target, err
}
