package statemachine

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Replica is one replica of a partition.
type Replica struct {
	*Partition
	Broker kafka.BrokerID
}

// Name returns the replica's topic, partition and broker.
func (r Replica) Name() kafka.PartitionReplica {
	return kafka.PartitionReplica{TopicPartition: r.TopicPartition, Broker: r.Broker}
}

// needsLeadership reports whether the partition's leader and ISR are cached. Only then does taking the replica offline
// include removing it from the ISR.
func (r Replica) needsLeadership() bool { return r.HasLeadership }

// ISRChange is one step of taking replicas out of a partition's ISR. A step
// without a write (Write -1) only refreshes the cache.
type ISRChange struct {
	Replica
	Leadership kafka.Leadership // after the step
	Write      int              // index into the plan's writes, or -1
}

// isrPlan takes replicas out of ISRs (spec/controller.md §5.4). Several replicas of one partition leave one after the
// other, each with its own write and leader epoch.
//
// A plan has at most one write for each partition. Suppose it had two, which expect the znode versions 5 and 6. If the
// leader wrote version 6 just before, the first would fail, but the second would overwrite the leader's change.
type isrPlan struct {
	Writes   []zkpaths.Write
	Steps    []ISRChange
	Later    []Replica // can be planned only after this plan's write for their partition
	Failures []Failure
	Silent   []Replica // of a topic being deleted whose state cannot be read: they go offline without a LeaderAndIsr
}

// isrResult is what an isrPlan has achieved, given the outcomes of its writes.
type isrResult struct {
	Done     []ISRChange // in order
	Next     []Replica   // to be planned with the leadership that Done has for their partition
	Retry    []Replica   // version conflict: read and choose again
	Failures []Failure
	Silent   []Replica // as in the plan
}

// planRemovals decides how the given replicas, all with cached leadership,
// leave their ISRs. rs must have a partition's replicas next to each other.
func (c *Context) planRemovals(rs []Replica, zk map[*Partition]ZKState) *isrPlan {
	return c.planOffline(rs, zk, false)
}

// planOutage is planRemovals for a cluster whose brokers are all down. Partitions lose their leaders, but replicas stay
// in their ISRs unless they are being deleted. They cannot fall behind, since no broker accepts records
// (docs/running.md#when-all-brokers-fail).
func (c *Context) planOutage(rs []Replica, zk map[*Partition]ZKState) *isrPlan {
	return c.planOffline(rs, zk, true)
}

func (c *Context) planOffline(rs []Replica, zk map[*Partition]ZKState, outage bool) *isrPlan {
	plan := &isrPlan{Steps: make([]ISRChange, 0, len(rs))}
	for i := 0; i < len(rs); {
		j := i + 1
		for j < len(rs) && rs[j].Partition == rs[i].Partition {
			j++
		}
		c.planRemoval(plan, rs[i:j], zk[rs[i].Partition], outage)
		i = j
	}
	return plan
}

func (c *Context) planRemoval(plan *isrPlan, rs []Replica, zk ZKState, outage bool) {
	p := rs[0].Partition
	if err := c.readable(zk); err != nil {
		for _, r := range rs {
			if zk.Err != nil && c.Queued(p.TopicPartition.Topic) {
				plan.Silent = append(plan.Silent, r)
				continue
			}
			plan.Failures = append(plan.Failures, replicaFailure(r, OfflineReplica, err))
		}
		return
	}
	now := zk.Leadership
	for i, r := range rs {
		step := ISRChange{Replica: r, Write: -1}
		// An offline replica normally leaves the ISR. If all brokers are down, or the other members may all be empty, it
		// stays, so that it can be elected when it returns. The last member needs no exception: withoutMember keeps it.
		worthKeeping := outage || c.mayHaveLastCopy(r, now.ISR)
		stays := worthKeeping && len(now.ISR) > 1 && !c.beingRemoved(r)
		// A leader that stays in the ISR still loses its leadership.
		changesState := !stays || now.Leader == r.Broker
		if slices.Contains(now.ISR, r.Broker) && changesState {
			next := c.withoutMember(now, r.Broker)
			switch {
			case stays:
				next.ISR = now.ISR
			case r.leavesISREmpty(now.ISR):
				next.ISR = []kafka.BrokerID{}
			case p.lastAssignedMember(now.ISR, r.Broker): // it stays too, since no other member could ever be elected
				next.ISR = filter(now.ISR, func(id kafka.BrokerID) bool { return id == r.Broker || id == next.Leader })
			}
			step.Write = len(plan.Writes)
			left := cap(plan.Steps) - len(plan.Steps) // the most that Writes can still gain, so that it is allocated once
			plan.Writes = append(slices.Grow(plan.Writes, left), SetState(p.TopicPartition, next, now.ZKVersion))
			step.Leadership = next
			plan.Steps = append(plan.Steps, step)
			plan.Later = append(plan.Later, rs[i+1:]...)
			return
		}
		now.ControllerEpoch = c.Epoch
		step.Leadership = now
		plan.Steps = append(plan.Steps, step)
	}
}

// beingRemoved reports whether a replica is no longer assigned to its partition, or its topic is queued for deletion.
func (c *Context) beingRemoved(r Replica) bool {
	return !slices.Contains(r.Partition.Assignment.Replicas, r.Broker) || c.Queued(r.Partition.TopicPartition.Topic)
}

// lastAssignedMember reports whether id is the only member of an ISR that is a replica of the partition. Kafka's
// controller can leave others in it after a reassignment.
func (p *Partition) lastAssignedMember(isr []kafka.BrokerID, id kafka.BrokerID) bool {
	assigned := func(id kafka.BrokerID) bool { return slices.Contains(p.Assignment.Replicas, id) }
	return assigned(id) && !slices.ContainsFunc(isr, func(other kafka.BrokerID) bool { return other != id && assigned(other) })
}

// withoutMember returns a state after a member of its ISR has gone offline.
func (c *Context) withoutMember(l kafka.Leadership, id kafka.BrokerID) kafka.Leadership {
	if l.Leader == id {
		l.Leader = kafka.NoLeader
	}
	if len(l.ISR) > 1 { // the last member is never removed
		l.ISR = kafka.Without(l.ISR, []kafka.BrokerID{id})
	}
	l.LeaderEpoch++
	l.ControllerEpoch = c.Epoch
	return l
}

// Settle turns ZooKeeper's answers into what may be committed. Replicas that
// waited for a write continue from what it left, or are read again if it failed.
func (p *isrPlan) Settle(out []zkpaths.Outcome) isrResult {
	res := isrResult{Done: make([]ISRChange, 0, len(p.Steps)), Failures: p.Failures, Silent: p.Silent}
	later := p.Later
	for _, step := range p.Steps {
		if step.Write < 0 {
			res.Done = append(res.Done, step)
			continue
		}
		n := 0
		for n < len(later) && later[n].Partition == step.Partition {
			n++
		}
		waiting := later[:n]
		later = later[n:]
		switch o := out[step.Write]; {
		case o.OK():
			step.Leadership.ZKVersion = o.Version
			res.Done = append(res.Done, step)
			res.Next = append(res.Next, waiting...)
			continue
		case o.Code == zkpaths.BadVersion:
			res.Retry = append(res.Retry, step.Replica)
		default:
			res.Failures = append(res.Failures, replicaFailure(step.Replica, OfflineReplica, o.Error(p.Writes[step.Write].Path)))
		}
		res.Retry = append(res.Retry, waiting...)
	}
	return res
}

// legalReplicas divides replicas into those that may go to a state and the
// failures of the others.
func legalReplicas(rs []Replica, to ReplicaState) (legal []Replica, failures []Failure) {
	legal = make([]Replica, 0, len(rs))
	for _, r := range rs {
		if replicaStepLegal(r.Replica(r.Broker), to) {
			legal = append(legal, r)
			continue
		}
		failures = append(failures, replicaFailure(r, to, fmt.Errorf("%w: the transition is not legal", ErrStateChange)))
	}
	return legal, failures
}

// Replica returns the state of a replica of the same partition.
func (r Replica) Replica(id kafka.BrokerID) ReplicaState { return r.Partition.Replica(id) }

// forgetReplica takes a replica out of its partition's assignment in memory, and drops its state. That is the
// transition to NonExistentReplica (spec/controller.md §5.3).
func (c *Context) forgetReplica(r Replica) {
	gone := []kafka.BrokerID{r.Broker}
	a := r.Assignment
	r.Partition.Assignment = kafka.ReplicaAssignment{
		Replicas: kafka.Without(a.Replicas, gone), Adding: kafka.Without(a.Adding, gone), Removing: kafka.Without(a.Removing, gone)}
	r.SetReplica(r.Broker, NonExistentReplica)
}

func replicaFailure(r Replica, to ReplicaState, err error) Failure {
	return Failure{Partition: r.TopicPartition, Broker: r.Broker, From: r.Replica(r.Broker).String(), To: to.String(), Err: err}
}
