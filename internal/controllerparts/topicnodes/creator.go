package topicnodes

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/explain"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/outbox"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/settings"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/zkclient"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/rules/lostwrite"
	"github.com/zkcontroller/zkcontroller/internal/rules/topicplan"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Creator writes the topics of a CreateTopics request: by default in one transaction with their first leaders, and with
// watches that are set a little later (DESIGN.md#new-topics).
type Creator struct {
	CreatorDeps
}

// CreatorDeps is all that the Creator can reach.
type CreatorDeps struct {
	Settings              *settings.Settings
	State                 *statemachine.Context
	ZKClient              *zkclient.Client
	Outbox                *outbox.Outbox
	PartitionStateMachine *statemachine.PartitionStateMachine
	ReplicaStateMachine   *statemachine.ReplicaStateMachine
	TopicWatches          *Watches

	explain.Reporters
}

// NewCreator returns the Creator of a term.
func NewCreator(d CreatorDeps) *Creator {
	return &Creator{CreatorDeps: d}
}

// Planned is a topic that passed the checks so far.
type Planned struct {
	Row    int
	Name   string
	Node   zkpaths.Topic
	Config map[string]string
}

// CheckAbsent returns the topics that are not marked for deletion. It checks existence only when
// validating; otherwise the write reveals it.
func (cr *Creator) CheckAbsent(ctx context.Context, planned []Planned, rows []events.NewTopicResult, validate bool) ([]Planned, error) {
	reads := zkclient.ReadsOf(zkpaths.Exists, planned, func(p Planned) string { return zkpaths.DeleteTopicPath(p.Name) })
	if validate {
		reads = append(reads, zkclient.ReadsOf(zkpaths.Exists, planned, func(p Planned) string { return zkpaths.TopicPath(p.Name) })...)
	}
	nodes, err := cr.ZKClient.Read(ctx, reads)
	if err != nil {
		return planned, err
	}
	var out []Planned
	for i, p := range planned {
		switch {
		case nodes[i].Code == zkpaths.OK:
			rows[p.Row].RowError = apierror.RowOf(topicplan.Deleting(p.Name))
		case validate && nodes[len(planned)+i].Code == zkpaths.OK:
			rows[p.Row].RowError = apierror.RowOf(topicplan.Exists(p.Name))
		default:
			out = append(out, p)
		}
	}
	return out, nil
}

// The limits of one transaction are well below jute.maxbuffer (1 MiB).
const (
	maxTransactionOps   = 500
	maxTransactionBytes = 256 << 10
)

// draft is a topic about to be created: in memory already, with the first
// leadership of its partitions planned, so that configuration, assignment and
// states can be written in one transaction.
type draft struct {
	Planned
	topic  *statemachine.Topic
	plan   *statemachine.PartitionPlan
	writes []zkpaths.Write // configuration, topic, then the plan's
	rest   []zkpaths.Write // of the plan, if they do not fit; they follow the transaction
}

// Create writes topics. Those in created have leaders, and the brokers are told. Those in stepwise were written as in
// Kafka, and have yet to be loaded. The others have an error in their row.
func (cr *Creator) Create(ctx context.Context, planned []Planned, rows []events.NewTopicResult) (created, stepwise []Planned, err error) {
	var drafts []draft
	for _, p := range planned {
		if cr.Settings.KafkaOrder {
			stepwise = append(stepwise, p)
			continue
		}
		drafts = append(drafts, cr.draftTopic(p))
	}
	created, err = cr.writeDrafts(ctx, drafts, rows)
	if err != nil {
		return planned, nil, err
	}
	stepwise, err = cr.writeNewTopics(ctx, stepwise, rows)
	return created, stepwise, err
}

// draftTopic puts a topic into memory as new and plans its first leaders.
func (cr *Creator) draftTopic(p Planned) draft {
	d := draft{Planned: p, topic: cr.State.AddTopic(p.Name)}
	cr.State.SetTopicID(d.topic, p.Node.ID)
	for _, part := range p.Node.Partitions {
		fresh := cr.State.SetAssignment(d.topic, part.Partition, part.ReplicaAssignment)
		cr.StateLog.Partition(fresh, statemachine.NewPartition, "")
		fresh.State = statemachine.NewPartition
	}
	d.plan = cr.State.PlanPartitions(d.topic.Partitions(), statemachine.OnlinePartition, statemachine.OfflineElection, nil, nil)
	d.writes = append([]zkpaths.Write{
		{Op: zkpaths.Create, Path: zkpaths.TopicConfigPath(p.Name), Data: zkpaths.EncodeConfig(p.Config)},
		{Op: zkpaths.Create, Path: zkpaths.TopicPath(p.Name), Data: zkpaths.EncodeTopic(p.Node)},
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

// countFitting returns how many of the first drafts fit into one transaction, and at least one.
func countFitting(drafts []draft) int {
	ops, size := 0, 0
	for i, d := range drafts {
		ops += len(d.writes)
		size += sizeOf(d.writes)
		full := ops > maxTransactionOps || size > maxTransactionBytes
		if full && i > 0 {
			return i
		}
	}
	return len(drafts)
}

// writeDrafts writes as many topics per transaction as fit. If one fails, the rest is retried without it.
func (cr *Creator) writeDrafts(ctx context.Context, drafts []draft, rows []events.NewTopicResult) ([]Planned, error) {
	var created []Planned
	for len(drafts) > 0 {
		n := countFitting(drafts)
		group := slices.Clone(drafts[:n])
		drafts = drafts[n:]
		for len(group) > 0 {
			out, failed, err := cr.transact(ctx, group)
			if err == nil && failed < 0 {
				err = cr.commitDrafts(ctx, group, out)
			}
			if err != nil {
				for _, d := range append(group, drafts...) {
					cr.PartitionStateMachine.ForgetStates(d.Name)
				}
				return created, err
			}
			if failed < 0 {
				for _, d := range group {
					created = append(created, d.Planned)
				}
				break
			}
			group = cr.withoutFailed(group, failed, out, rows)
		}
	}
	cr.Outbox.SendUnlessMerging()
	return created, nil
}

// transact carries out one fenced transaction. failed is the index, among all
// writes of the group, of the one that kept it from happening, or -1.
func (cr *Creator) transact(ctx context.Context, group []draft) (out []zkpaths.Outcome, failed int, err error) {
	writes := []zkpaths.Write{{Op: zkpaths.Check, Path: zkpaths.ControllerEpoch, Version: cr.State.EpochVersion}}
	for _, d := range group {
		writes = append(writes, d.writes...)
	}
	for range statemachine.MaxRetries {
		cr.LeaderLog.Flush()
		out, err = cr.ZKClient.Transact(ctx, writes)
		if !errors.Is(err, zkpaths.ErrUnknownOutcome) {
			break
		}
		cr.TopicWatches.doubt(group)
		applied, err := cr.draftsApplied(ctx, group)
		if !applied {
			cr.logUnconfirmed(group)
		}
		if err != nil {
			return nil, 0, err
		}
		if applied {
			return make([]zkpaths.Outcome, len(writes)-1), -1, nil // created nodes have version 0
		}
	}
	if err != nil {
		cr.logUnconfirmed(group)
		return nil, 0, err
	}
	cr.Recorder.Writes(writes, out)
	switch out[0].Code {
	case zkpaths.BadVersion:
		return nil, 0, zkpaths.ErrControllerMoved
	case zkpaths.NoNode:
		return nil, 0, zkpaths.ErrFenceLost
	}
	if lostwrite.Refused(out) == 0 { // the fence belongs to no topic, so the first one reports its error
		out[1] = zkpaths.Outcome{Code: zkpaths.Failed, Err: fmt.Errorf("check %w", out[0].Error(zkpaths.ControllerEpoch))}
	}
	out = out[1:]
	return out, lostwrite.Refused(out), nil
}

// logUnconfirmed logs the first leaders of topics whose writes have an unknown outcome.
func (cr *Creator) logUnconfirmed(group []draft) {
	for _, d := range group {
		cr.LeaderLog.Unconfirmed(d.plan, record.FirstLeader, nil)
	}
}

// draftsApplied reports whether a transaction whose response was lost is known to have been applied. Without
// topic ids, another client may have written the same payload, but not in one transaction with the configuration.
func (cr *Creator) draftsApplied(ctx context.Context, group []draft) (bool, error) {
	reads := zkclient.ReadsOf(zkpaths.GetData, group, func(d draft) string { return zkpaths.TopicPath(d.Name) })
	nodes, err := cr.ZKClient.Read(ctx, append(reads, zkpaths.Read{Op: zkpaths.Exists, Path: zkpaths.TopicConfigPath(group[0].Name)}))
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
func (cr *Creator) withoutFailed(group []draft, failed int, out []zkpaths.Outcome, rows []events.NewTopicResult) []draft {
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
			rows[d.Row].RowError = apierror.RowOf(topicplan.Exists(d.Name))
		default:
			rows[d.Row].RowError = apierror.Row(kafka.UnknownServerError, "%v", out[failed].Error(w.Path))
		}
		cr.PartitionStateMachine.ForgetStates(d.Name)
		return slices.Delete(group, i, i+1)
	}
	return nil
}

// commitDrafts writes what did not fit into the transaction, makes the topics part of the cluster and fills the
// batch. Its errors end the term, and the next controller creates the states that are missing.
func (cr *Creator) commitDrafts(ctx context.Context, group []draft, out []zkpaths.Outcome) error {
	for i, d := range group {
		rest, err := cr.ZKClient.Write(ctx, d.rest)
		if err != nil {
			cr.logUnconfirmed(group[i:])
			return err
		}
		cr.Repeats.Log(cr.Log.WithField("topic", d.Name).WithField("partitions", len(d.topic.Partitions())), logrus.InfoLevel, "created topic")
		res := d.plan.Settle(slices.Concat(out[2:len(d.writes)], rest))
		out = out[len(d.writes):]
		cr.setReplicasOf(d, statemachine.NewReplica)
		cr.State.CommitPartitions(res.Done)
		delete(cr.TopicWatches.inDoubt, d.Name)
		cr.TopicWatches.armLater(d)
		cr.Outbox.AddChanges(res.Done)
		cr.StateLog.Partitions(statemachine.OnlinePartition, record.FirstLeader, nil, res)
		cr.setReplicasOf(d, statemachine.OnlineReplica)
	}
	return nil
}

func (cr *Creator) setReplicasOf(d draft, to statemachine.ReplicaState) {
	for _, p := range d.topic.Partitions() {
		for _, id := range p.Assignment.Replicas {
			cr.ReplicaStateMachine.SetReplica(statemachine.Replica{Partition: p, Broker: id}, to)
		}
	}
}

// writeNewTopics writes topics in Kafka's steps, and returns those it created.
func (cr *Creator) writeNewTopics(ctx context.Context, planned []Planned, rows []events.NewTopicResult) ([]Planned, error) {
	var done []Planned
	for _, p := range planned {
		refused, err := cr.writeNewTopic(ctx, p)
		if err != nil {
			return planned, err
		}
		rows[p.Row].RowError = apierror.RowOf(refused)
		if refused == nil {
			done = append(done, p)
		}
	}
	return done, nil
}

// writeNewTopic writes the configuration and then the assignment (spec/admin-api.md §2). The topic must never
// exist with a configuration left by an earlier one, and one that exists already must keep its own.
func (cr *Creator) writeNewTopic(ctx context.Context, p Planned) (refused, err error) {
	found, err := cr.ZKClient.Read(ctx, []zkpaths.Read{
		{Op: zkpaths.Exists, Path: zkpaths.TopicConfigPath(p.Name)},
		{Op: zkpaths.Exists, Path: zkpaths.TopicPath(p.Name)},
	})
	if err != nil {
		return nil, err
	}
	if found[1].Code == zkpaths.OK {
		return topicplan.Exists(p.Name), nil
	}
	for i, w := range zkpaths.CreateTopic(p.Name, p.Node, p.Config, found[0].Code == zkpaths.OK) {
		out, err := cr.ZKClient.Write(ctx, []zkpaths.Write{w})
		switch {
		case err != nil:
			return nil, err
		case out[0].Code == zkpaths.NodeExists && i == 0: // a competing client has just written it
		case out[0].Code == zkpaths.NodeExists:
			return topicplan.Exists(p.Name), nil
		case !out[0].OK():
			return apierror.New(kafka.UnknownServerError, "%v", out[0].Error(w.Path)), nil
		}
	}
	return nil, nil
}
