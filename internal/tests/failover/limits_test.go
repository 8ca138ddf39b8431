package failover

import (
	"fmt"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// The checks of a limit that DESIGN.md#reassignments states: a reassignment ends even if ZooKeeper refuses to take an
// old replica out of the ISR.

// removal is a write that takes a replica out of the ISR, because a reassignment drops that replica.
type removal struct {
	partition kafka.TopicPartition
	replica   kafka.BrokerID
	oldLeader bool
}

// stateWritten returns the state that a note has stored, if any.
func stateWritten(note sim.Note) (tp kafka.TopicPartition, state kafka.Leadership, ok bool) {
	n, isWrite := note.(sim.Wrote)
	tp, isState := zkpaths.ParsePartitionStatePath(n.Op.Path)
	if !isWrite || !isState || n.Result.Code != zkserver.OK {
		return tp, state, false
	}
	state, err := zkpaths.DecodePartitionState(tp, n.Op.Data, n.Result.Stat.Version)
	return tp, state, err == nil
}

// replicasOf returns the replicas that the topic znode lists, or nil if the topic is gone.
func (p *play) replicasOf(tp kafka.TopicPartition) []kafka.BrokerID {
	data, _, _ := tree{p.w.ZK.Tree}.get(zkpaths.TopicPath(tp.Topic))
	node, _ := zkpaths.DecodeTopic(tp.Topic, data)
	for _, a := range node.Partitions {
		if a.Partition == tp.Partition {
			return a.Replicas
		}
	}
	return nil
}

// removalsOf returns the removals of a run that has ended, by the index of their notes.
func removalsOf(p *play) map[int]*removal {
	removals := map[int]*removal{}
	isrs := map[kafka.TopicPartition][]kafka.BrokerID{}
	leaders := map[kafka.TopicPartition][]kafka.BrokerID{}
	for i, note := range p.w.Notes {
		tp, state, ok := stateWritten(note)
		if !ok {
			continue
		}
		for _, id := range kafka.Without(isrs[tp], state.ISR) {
			if kept := p.replicasOf(tp); kept != nil && !slices.Contains(kept, id) {
				removals[i] = &removal{partition: tp, replica: id, oldLeader: slices.Contains(leaders[tp], id)}
			}
		}
		isrs[tp] = state.ISR
		leaders[tp] = append(leaders[tp], state.Leader)
	}
	return removals
}

// violation is what the simulation reports if the reassignment does not wait for its old leader.
func (r removal) violation() string {
	return fmt.Sprintf("%s: the topic znode forgets replica %d, which still acts as the leader", r.partition, r.replica)
}

// checkRefused checks a run in which r was refused, and continues that run. The stopped replica keeps its log, which
// lacks all later records, so no controller may elect it.
func (r removal) checkRefused(t *testing.T, p *play) (bad []string) {
	kept := p.replicasOf(r.partition)
	if slices.Contains(kept, r.replica) {
		bad = append(bad, fmt.Sprintf("the topic znode still lists replica %d", r.replica))
	}
	if h := p.w.Brokers[r.replica].Hosted[r.partition]; h == nil || h.Leader == r.replica {
		bad = append(bad, fmt.Sprintf("broker %d should keep the log without leading, but has %+v", r.replica, h))
	}

	notes, violations := len(p.w.Notes), len(p.w.Violations())
	others := kafka.Without(kept, []kafka.BrokerID{r.replica})
	all(die(others...), crashFirst)(p) // the next controller has no fault, and only stopped replicas to choose from
	must(t, p.settle())
	for _, id := range others {
		inTurn(back(id))(p)
	}
	for _, note := range p.w.Notes[notes:] {
		if tp, state, ok := stateWritten(note); ok && tp == r.partition && state.Leader == r.replica {
			bad = append(bad, fmt.Sprintf("the stopped replica %d was elected", r.replica))
		}
	}
	if state, _ := p.w.Leadership(r.partition); !slices.Contains(others, state.Leader) {
		bad = append(bad, fmt.Sprintf("the replicas %v are back, but the state is %s", others, state))
	}
	return append(bad, p.w.Violations()[violations:]...)
}

func crashFirst(p *play) { p.w.Crash(firstController) }
