package statemachine

import (
	"errors"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// ErrStateChange means that a transition is illegal or impossible now: no replica can be elected, or the state is
// unreadable or was written by a newer controller.
var ErrStateChange = errors.New("state change failed")

// ErrNoState means that the partition has no state znode.
var ErrNoState = errors.New("no state znode")

// ZKState is the result of reading a state znode.
type ZKState struct {
	kafka.Leadership
	Err error // ErrNoState, a *zkpaths.PayloadError, or ZooKeeper's own error
}

// Failure is a transition that did not happen; the old state stays.
type Failure struct {
	Partition kafka.TopicPartition
	Broker    kafka.BrokerID // of the replica; kafka.NoLeader for a partition's transition
	From, To  string
	Err       error
}

// Error prints what failed and why.
func (f Failure) Error() string {
	who := f.Partition.String()
	if f.Broker != kafka.NoLeader {
		who = kafka.PartitionReplica{TopicPartition: f.Partition, Broker: f.Broker}.String()
	}
	return fmt.Sprintf("%s: %s -> %s: %v", who, f.From, f.To, f.Err)
}

// PartitionChange is a transition to commit. If Leadership is set, it is cached and sent to Recipients.
type PartitionChange struct {
	*Partition
	From, To   PartitionState
	Leadership *kafka.Leadership
	Recipients []kafka.BrokerID
	IsNew      bool
	Unclean    bool
}

// PartitionResult is what a PartitionPlan has achieved, given the outcomes of its writes.
type PartitionResult struct {
	Done     []PartitionChange
	Retry    []*Partition // version conflict: read and choose again
	Failures []Failure
}

// PartitionPlan moves partitions to a state. Perform Writes in order and pass their outcomes to Settle.
type PartitionPlan struct {
	Writes []zkpaths.Write
	state  []int             // for open[i], the index in Writes of the write to its state znode
	open   []PartitionChange // changes that are done only if their write succeeds
	PartitionResult
}

// needState returns the partitions whose state znodes must be read before they move to a state.
func needState(ps []*Partition, to PartitionState) []*Partition {
	var out []*Partition
	for i, p := range ps {
		if w, ok := partitionStep(p.State, to); ok && w == elect {
			out = append(slices.Grow(out, len(ps)-i), p)
		}
	}
	return out
}

// PlanPartitions decides how ps reach state to. zk has what was read for the
// partitions of needState; unclean reports whether a topic allows unclean
// elections, or an error when its configuration could not be read. Nil means that none does.
func (c *Context) PlanPartitions(ps []*Partition, to PartitionState, s Strategy,
	zk map[*Partition]ZKState, unclean func(topic string) (bool, error)) *PartitionPlan {
	plan := &PartitionPlan{}
	plan.reserve(len(zk), len(zk))
	var initial []PartitionChange
	for i, p := range ps {
		left := len(ps) - i // the most that a list can still gain, so that it is allocated once
		work, legal := partitionStep(p.State, to)
		if !legal {
			plan.fail(p, to, fmt.Errorf("%w: the transition is not legal", ErrStateChange))
			continue
		}
		change := PartitionChange{Partition: p, From: p.State, To: to}
		switch work {
		case remember:
			plan.Done = append(slices.Grow(plan.Done, left), change)
		case initialise:
			if change, ok := c.firstLeader(change); ok {
				initial = append(slices.Grow(initial, left), change)
			} else {
				replicas := p.Assignment.Replicas // all of a new partition count as in sync
				err := fmt.Errorf("%w: none of the replicas %v is alive", ErrStateChange, replicas)
				plan.fail(p, to, c.blameMarks(err, p, replicas, replicas))
			}
		case elect:
			c.planElection(plan, change, zk[p], s, unclean)
		}
	}
	plan.createStates(initial)
	return plan
}

// firstLeader gives a new partition its first leader and ISR, or returns false if no replica can lead
// (spec/controller.md §4.4).
func (c *Context) firstLeader(change PartitionChange) (PartitionChange, bool) {
	live := c.firstISR(change)
	if len(live) == 0 {
		return change, false
	}
	change.Leadership = &kafka.Leadership{
		LeaderAndISR:    kafka.LeaderAndISR{Leader: live[0], LeaderEpoch: kafka.InitialLeaderEpoch + change.Topic.UsedEpochs, ISR: live},
		ControllerEpoch: c.Epoch,
	}
	change.Recipients, change.IsNew = live, true
	return change, true
}

// firstISR returns the replicas of a new partition that are online and not withheld (see folders.go). If the assignment
// names a broker twice, the ISR names it once, because brokers count it as one member. Kafka's controller repeats it.
func (c *Context) firstISR(change PartitionChange) []kafka.BrokerID {
	replicas := change.Assignment.Replicas
	isr := make([]kafka.BrokerID, 0, len(replicas))
	for _, id := range replicas {
		if c.Verified(change.Partition, id) && !slices.Contains(isr, id) {
			isr = append(isr, id)
		}
	}
	if len(isr) == len(replicas) {
		return replicas // the usual case keeps one list in memory
	}
	return slices.Clip(isr)
}

// createStates plans the znodes of new partitions in Kafka's order: first each topic's "partitions" znode, then the
// znode of each partition, then each state znode (spec/controller.md §1.6).
func (p *PartitionPlan) createStates(changes []PartitionChange) {
	if len(changes) == 0 {
		return
	}
	p.reserve(len(changes), 2*len(changes)+1)
	topic := ""
	for _, ch := range changes {
		if name := ch.TopicPartition.Topic; name != topic {
			topic = name
			p.Writes = append(p.Writes, zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.PartitionsPath(topic)})
		}
	}
	for _, ch := range changes {
		p.Writes = append(p.Writes, zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.PartitionPath(ch.TopicPartition)})
	}
	for _, ch := range changes {
		p.add(ch, zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.PartitionStatePath(ch.TopicPartition),
			Data: zkpaths.EncodePartitionState(*ch.Leadership)})
	}
}

func (c *Context) planElection(plan *PartitionPlan, change PartitionChange, zk ZKState, s Strategy, unclean func(string) (bool, error)) {
	p := change.Partition
	if err := c.readable(zk); err != nil {
		plan.fail(p, change.To, err)
		return
	}
	allowed := s == OfflineUncleanElection
	if unclean != nil && c.NeedsUncleanConfig(p, zk.Leadership, s) {
		var err error
		if allowed, err = unclean(p.TopicPartition.Topic); err != nil {
			plan.fail(p, change.To, fmt.Errorf("whether unclean elections are allowed: %w", err))
			return
		}
	}
	e, ok := c.Elect(p, zk.Leadership, s, allowed)
	if !ok {
		if allowed && c.awaitsRecords(p, s) {
			c.Records.Await(p)
		}
		err := fmt.Errorf("%w: no replica of %v can be elected (%s election, ISR %v)", ErrStateChange, p.Assignment.Replicas, s, zk.ISR)
		plan.fail(p, change.To, c.blameMarks(err, p, s.candidates(p), p.InSync(zk.ISR)))
		return
	}
	e.Leadership.ISR = p.withoutStale(e.Leadership)
	change.Leadership = &kafka.Leadership{LeaderAndISR: e.Leadership, ControllerEpoch: c.Epoch}
	change.Recipients, change.Unclean = e.Recipients, e.Unclean
	plan.add(change, SetState(p.TopicPartition, *change.Leadership, zk.ZKVersion))
}

// readable returns an error if a state could not be read or was written by a newer controller.
func (c *Context) readable(zk ZKState) error {
	if zk.Err != nil {
		return fmt.Errorf("%w: %w", ErrStateChange, zk.Err)
	}
	if zk.ControllerEpoch > c.Epoch {
		return fmt.Errorf("%w: it was written by a controller of epoch %d, newer than ours, %d; "+
			"if this lasts, delete /controller, or under run start another instance with --take-over: the next controller continues above it",
			ErrStateChange, zk.ControllerEpoch, c.Epoch)
	}
	return nil
}

// SetState is the conditional write of a state znode.
func SetState(tp kafka.TopicPartition, l kafka.Leadership, expect int32) zkpaths.Write {
	return zkpaths.Write{Op: zkpaths.Set, Path: zkpaths.PartitionStatePath(tp), Data: zkpaths.EncodePartitionState(l), Version: expect}
}

// reserve makes room for more changes and writes.
func (p *PartitionPlan) reserve(changes, writes int) {
	p.state, p.open, p.Writes = slices.Grow(p.state, changes), slices.Grow(p.open, changes), slices.Grow(p.Writes, writes)
}

func (p *PartitionPlan) add(change PartitionChange, w zkpaths.Write) {
	p.state = append(p.state, len(p.Writes))
	p.Writes = append(p.Writes, w)
	p.open = append(p.open, change)
}

func (p *PartitionPlan) fail(part *Partition, to PartitionState, err error) {
	p.Failures = append(p.Failures, partitionFailure(part, to, err))
}

func partitionFailure(p *Partition, to PartitionState, err error) Failure {
	return Failure{Partition: p.TopicPartition, Broker: kafka.NoLeader, From: p.State.String(), To: to.String(), Err: err}
}

// Settle turns ZooKeeper's answers into what may be committed.
func (p *PartitionPlan) Settle(out []zkpaths.Outcome) PartitionResult {
	res := p.PartitionResult
	res.Done = slices.Grow(res.Done, len(p.open))
	for i, change := range p.open {
		o := out[p.state[i]]
		switch {
		case o.OK():
			change.Leadership.ZKVersion = o.Version
			res.Done = append(res.Done, change)
		case o.Code == zkpaths.BadVersion:
			res.Retry = append(res.Retry, change.Partition)
		default:
			w := p.Writes[p.state[i]]
			res.Failures = append(res.Failures, partitionFailure(change.Partition, change.To, o.Error(w.Path)))
		}
	}
	return res
}

// CommitPartitions applies settled changes to the Context.
func (c *Context) CommitPartitions(done []PartitionChange) {
	for _, ch := range done {
		ch.Partition.State = ch.To
		if ch.Leadership != nil {
			ch.Partition.SetLeadership(*ch.Leadership)
		}
	}
}

// planBumps raises the leader epochs of ps, and takes stale members out of their ISRs. A reassignment does that so that
// brokers accept a LeaderAndIsr with the same leader: when it adds replicas, and when it ends without an election
// (steps A1 and B3 in reassign/phases.go). It also does so before it deletes a replica, to fence
// a leader that writes its own ISR.
func (c *Context) planBumps(ps []*Partition, zk map[*Partition]ZKState) *PartitionPlan {
	plan := &PartitionPlan{}
	plan.reserve(len(ps), len(ps))
	for _, p := range ps {
		st := zk[p]
		if err := c.readable(st); err != nil {
			plan.fail(p, p.State, err)
			continue
		}
		next := st.Leadership
		next.ISR = p.withoutStale(next.LeaderAndISR)
		next.LeaderEpoch++
		next.ControllerEpoch = c.Epoch
		plan.add(PartitionChange{Partition: p, From: p.State, To: p.State, Leadership: &next}, SetState(p.TopicPartition, next, st.ZKVersion))
	}
	return plan
}
