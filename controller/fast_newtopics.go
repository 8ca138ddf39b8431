package controller

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/rules/topicplan"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The limits of one transaction are well below jute.maxbuffer (1 MiB).
const (
	maxTransactionOps   = 500
	maxTransactionBytes = 256 << 10
)

// draft is a topic about to be created: in memory already, with the first
// leadership of its partitions planned, so that configuration, assignment and
// states can be written in one transaction.
type draft struct {
	plannedTopic
	*statemachine.Topic
	plan   *statemachine.PartitionPlan
	writes []zkpaths.Write // configuration, topic, then the plan's
	rest   []zkpaths.Write // of the plan, if they do not fit; they follow the transaction
}

// createTopics writes topics, elects their leaders and notifies brokers. It returns the created topics; the others
// have an error in their row.
func (f *fastPaths) createTopics(ctx context.Context, planned []plannedTopic, rows []events.NewTopicResult) ([]plannedTopic, error) {
	c := f.c
	var drafts []draft
	var stepwise []plannedTopic
	for _, p := range planned {
		if c.opts.KafkaOrder || c.rec.replaysRevision1() && 2*len(p.node.Partitions) > maxTransactionOps { // even if few get a state
			stepwise = append(stepwise, p)
			continue
		}
		d := f.draftTopic(p)
		if len(d.rest) > 0 && c.rec.replaysRevision1() {
			c.forgetStates(p.name)
			stepwise = append(stepwise, p)
			continue
		}
		drafts = append(drafts, d)
	}
	created, err := f.writeDrafts(ctx, drafts, rows)
	if err != nil {
		return planned, err
	}
	stepwise, err = c.writeNewTopics(ctx, stepwise, rows)
	if err == nil {
		err = c.leadNewTopics(ctx, stepwise)
	}
	return append(created, stepwise...), err
}

// draftTopic puts a topic into memory as new and plans its first leaders.
func (f *fastPaths) draftTopic(p plannedTopic) draft {
	c := f.c
	d := draft{plannedTopic: p, Topic: c.state.AddTopic(p.name)}
	c.state.SetTopicID(d.Topic, p.node.ID)
	for _, part := range p.node.Partitions {
		fresh := c.state.SetAssignment(d.Topic, part.Partition, part.ReplicaAssignment)
		c.stateLog.partition(fresh, statemachine.NewPartition, "")
		fresh.State = statemachine.NewPartition
	}
	d.plan = c.state.PlanPartitions(d.Partitions(), statemachine.OnlinePartition, statemachine.OfflineElection, nil, nil)
	d.writes = append([]zkpaths.Write{
		{Op: zkpaths.Create, Path: zkpaths.TopicConfigPath(p.name), Data: zkpaths.EncodeConfig(p.config)},
		{Op: zkpaths.Create, Path: zkpaths.TopicPath(p.name), Data: zkpaths.EncodeTopic(p.node)},
	}, d.plan.Writes...)
	if len(d.writes) > maxTransactionOps || sizeOf(d.writes) > maxTransactionBytes {
		head := min(3, len(d.writes)) // with the partitions' parent, so that they need not wait for it
		d.writes, d.rest = d.writes[:head], d.writes[head:]
	}
	return d
}

func sizeOf(writes []zkpaths.Write) int {
	n := 0
	for _, w := range writes {
		n += len(w.Path) + len(w.Data) + 64
	}
	return n
}

// writeDrafts writes as many topics per transaction as fit. If one fails, the rest is retried without it.
func (f *fastPaths) writeDrafts(ctx context.Context, drafts []draft, rows []events.NewTopicResult) ([]plannedTopic, error) {
	var created []plannedTopic
	for len(drafts) > 0 {
		n, ops, bytes := 0, 0, 0
		for n < len(drafts) && (n == 0 || ops+len(drafts[n].writes) <= maxTransactionOps && bytes+sizeOf(drafts[n].writes) <= maxTransactionBytes) {
			ops, bytes = ops+len(drafts[n].writes), bytes+sizeOf(drafts[n].writes)
			n++
		}
		group := slices.Clone(drafts[:n])
		drafts = drafts[n:]
		for len(group) > 0 {
			out, failed, err := f.transact(ctx, group)
			if err == nil && failed < 0 {
				err = f.commitDrafts(ctx, group, out)
			}
			if err != nil {
				for _, d := range append(group, drafts...) {
					f.c.forgetStates(d.name)
				}
				return created, err
			}
			if failed < 0 {
				for _, d := range group {
					created = append(created, d.plannedTopic)
				}
				break
			}
			group = f.withoutFailed(group, failed, out, rows)
		}
	}
	f.c.outbox.SendUnlessMerging()
	return created, nil
}

// transact carries out one fenced transaction. failed is the index, among all
// writes of the group, of the one that kept it from happening, or -1.
func (f *fastPaths) transact(ctx context.Context, group []draft) (out []zkpaths.Outcome, failed int, err error) {
	c := f.c
	writes := []zkpaths.Write{{Op: zkpaths.Check, Path: zkpaths.ControllerEpoch, Version: c.state.EpochVersion}}
	for _, d := range group {
		writes = append(writes, d.writes...)
	}
	for range maxRetries {
		c.leaderLog.flush()
		out, err = c.store.Transact(ctx, writes)
		if !errors.Is(err, zkpaths.ErrUnknownOutcome) {
			break
		}
		f.doubt(group)
		applied, err := f.draftsApplied(ctx, group)
		if !applied {
			f.logUnconfirmed(group)
		}
		if err != nil {
			return nil, 0, err
		}
		if applied {
			return make([]zkpaths.Outcome, len(writes)-1), -1, nil // created nodes have version 0
		}
	}
	if err != nil {
		f.logUnconfirmed(group)
		return nil, 0, err
	}
	c.rec.writes(writes, out)
	switch out[0].Code {
	case zkpaths.BadVersion:
		return nil, 0, zkpaths.ErrControllerMoved
	case zkpaths.NoNode:
		return nil, 0, zkpaths.ErrFenceLost
	}
	out = out[1:]
	failed = slices.IndexFunc(out, func(o zkpaths.Outcome) bool { return o.Code != zkpaths.OK && o.Code != zkpaths.Failed })
	if failed < 0 {
		failed = slices.IndexFunc(out, func(o zkpaths.Outcome) bool { return !o.OK() })
	}
	return out, failed, nil
}

// logUnconfirmed logs the first leaders of topics whose writes have an unknown outcome.
func (f *fastPaths) logUnconfirmed(group []draft) {
	for _, d := range group {
		f.c.leaderLog.unconfirmed(d.plan, firstLeader, nil)
	}
}

// doubt notes that the topics may exist, whatever the controller concludes: a transaction whose response was lost
// can still be applied later. If a listing finds them, they have states that no broker has been sent.
func (f *fastPaths) doubt(group []draft) {
	if f.watches.inDoubt == nil {
		f.watches.inDoubt = map[string]bool{}
	}
	for _, d := range group {
		f.watches.inDoubt[d.name] = true
	}
}

// resolveDoubt reports whether such a transaction may have created a topic that a listing has found.
func (f *fastPaths) resolveDoubt(topic string) bool {
	ours := f.watches.inDoubt[topic]
	delete(f.watches.inDoubt, topic)
	return ours
}

// draftsApplied reports whether a transaction whose response was lost is known to have been applied. Without
// topic ids, another client may have written the same payload, but not in one transaction with the configuration.
func (f *fastPaths) draftsApplied(ctx context.Context, group []draft) (bool, error) {
	reads := readsOf(zkpaths.GetData, group, func(d draft) string { return zkpaths.TopicPath(d.name) }, false)
	nodes, err := f.c.read(ctx, append(reads, zkpaths.Read{Op: zkpaths.Exists, Path: zkpaths.TopicConfigPath(group[0].name)}))
	if err != nil {
		return false, err
	}
	config := nodes[len(group)]
	for i, d := range group {
		if n := nodes[i]; n.Code != zkpaths.OK || n.Stat.Czxid != config.Stat.Mzxid || !bytes.Equal(n.Data, d.writes[1].Data) {
			return false, nil
		}
	}
	return true, nil
}

// withoutFailed removes the topic that failed from a group. If the cause was a configuration left by an earlier
// topic of that name, the topic stays and overwrites it.
func (f *fastPaths) withoutFailed(group []draft, failed int, out []zkpaths.Outcome, rows []events.NewTopicResult) []draft {
	at := failed
	for i := range group {
		d := &group[i]
		if at >= len(d.writes) {
			at -= len(d.writes)
			continue
		}
		w := &d.writes[at]
		switch code := out[failed].Code; {
		case at == 0 && code == zkpaths.NodeExists && w.Op == zkpaths.Create:
			w.Op, w.Version = zkpaths.Set, zkpaths.AnyVersion
			return group
		case code == zkpaths.NodeExists:
			rows[d.row].RowError = apierror.RowOf(topicplan.Exists(d.name))
		default:
			rows[d.row].RowError = apierror.Row(kafka.UnknownServerError, "%v", out[failed].Error(w.Path))
		}
		f.c.forgetStates(d.name)
		return slices.Delete(group, i, i+1)
	}
	return nil
}

// commitDrafts writes what did not fit into the transaction, makes the topics part of the cluster and fills the
// batch. Its errors end the term, and the next controller creates the states that are missing.
func (f *fastPaths) commitDrafts(ctx context.Context, group []draft, out []zkpaths.Outcome) error {
	c := f.c
	for i, d := range group {
		rest, err := c.write(ctx, d.rest)
		if err != nil {
			f.logUnconfirmed(group[i:])
			return err
		}
		c.repeats.Log(c.log.WithField("topic", d.name).WithField("partitions", len(d.Partitions())), logrus.InfoLevel, "created topic")
		res := d.plan.Settle(slices.Concat(out[2:len(d.writes)], rest))
		out = out[len(d.writes):]
		f.setReplicasOf(d, statemachine.NewReplica)
		c.state.CommitPartitions(res.Done)
		delete(f.watches.inDoubt, d.name)
		f.armLater(d)
		c.tellBrokers(res.Done)
		c.stateLog.partitions(statemachine.OnlinePartition, firstLeader, nil, res)
		f.setReplicasOf(d, statemachine.OnlineReplica)
	}
	return nil
}

func (f *fastPaths) setReplicasOf(d draft, to statemachine.ReplicaState) {
	for _, p := range d.Partitions() {
		for _, id := range p.Assignment.Replicas {
			f.c.setReplica(statemachine.Replica{Partition: p, Broker: id}, to)
		}
	}
}
