package clusteradmin

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// uncleanLoss says what an unclean election costs.
const uncleanLoss = "an unclean election loses the records that the new leader lacks, also those that other live replicas have"

// compareLogs returns how much the replicas have from which an unclean election would choose for each of tps, and a
// failure for each partition whose live replicas the guard against lost disks keeps offline. What cannot be learned is
// left out, because the election does not depend on it.
func (a ByRequest) compareLogs(ctx context.Context, tps []kafka.TopicPartition) (lengths map[kafka.TopicPartition]brokermeta.Lengths, withheld []Result) {
	if len(tps) == 0 {
		return nil, nil
	}
	limited, cancel := context.WithTimeout(ctx, a.Timeout/5)
	defer cancel()
	states, _ := a.replicaStates(limited, tps)
	logs := a.askLogs(limited, states)
	lengths = map[kafka.TopicPartition]brokermeta.Lengths{}
	for tp, s := range states {
		lengths[tp] = brokermeta.CompareLogs(tp, s.candidates, logs)
	}
	for tp, why := range a.findWithheld(limited, states, logs) {
		withheld = append(withheld, ResultOf(tp.String(), "", fmt.Errorf("%w: %w", kafka.EligibleLeadersNotAvailable, why)))
	}
	return lengths, withheld
}

// askLogs asks all candidates at once, and returns a function that has each one's answer. If a partition has no
// candidate, it asks the brokers of the offline replicas instead.
func (a ByRequest) askLogs(ctx context.Context, states map[kafka.TopicPartition]replicaState) func(kafka.BrokerID) brokermeta.Logs {
	ctx, cancel := context.WithTimeout(ctx, a.Timeout/5) // a silent broker must not use up the command's time
	defer cancel()
	hosted := map[kafka.BrokerID][]kafka.TopicPartition{}
	for tp, s := range states {
		asked := s.candidates
		if len(asked) == 0 {
			asked = s.offline
		}
		for _, id := range asked {
			hosted[id] = append(hosted[id], tp)
		}
	}
	logs := map[kafka.BrokerID]*brokermeta.Logs{}
	var wg sync.WaitGroup
	for id, tps := range hosted {
		answer := new(brokermeta.Logs)
		logs[id] = answer
		wg.Go(func() { *answer = brokermeta.AskLogs(ctx, a.Client.Client.Broker(int(id)), tps) })
	}
	wg.Wait()
	return func(id kafka.BrokerID) brokermeta.Logs { return *logs[id] }
}

// replicaState is a partition as the controller's metadata has it.
type replicaState struct {
	leader     kafka.BrokerID // NoLeader unless it is live
	replicas   []kafka.BrokerID
	isr        []kafka.BrokerID
	offline    []kafka.BrokerID // the replicas on live brokers that the controller does not elect
	candidates []kafka.BrokerID // the live replicas that are not in failed log directories, in the order of assignment
}

func (s replicaState) emptied() bool {
	return kafka.LeaderAndISR{Leader: s.leader, ISR: s.isr}.Emptied()
}

// replicaStates returns the state of those of tps that the metadata lists.
func (a ByRequest) replicaStates(ctx context.Context, tps []kafka.TopicPartition) (map[kafka.TopicPartition]replicaState, error) {
	if controller, err := a.atController(ctx); err == nil {
		a = controller
	}
	resp, err := a.metadata(ctx, TopicsOf(tps), false)
	if err != nil {
		return nil, err
	}
	live, wanted, states := map[int32]bool{}, map[kafka.TopicPartition]bool{}, map[kafka.TopicPartition]replicaState{}
	for _, b := range resp.Brokers {
		live[b.NodeID] = true
	}
	for _, tp := range tps {
		wanted[tp] = true
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if t.Topic == nil {
				continue
			}
			tp := kafka.TopicPartition{Topic: *t.Topic, Partition: p.Partition}
			if !wanted[tp] {
				continue
			}
			s := replicaState{leader: kafka.NoLeader, replicas: ids(p.Replicas), isr: ids(p.ISR)}
			up := ids(slices.DeleteFunc(p.Replicas, func(id int32) bool { return !live[id] }))
			s.candidates = kafka.Without(up, ids(p.OfflineReplicas))
			s.offline = kafka.Without(up, s.candidates)
			if live[p.Leader] {
				s.leader = kafka.BrokerID(p.Leader)
			}
			states[tp] = s
		}
	}
	return states, nil
}

// addLengths adds the winner and the lengths of the logs to the step of each partition that needs an
// election, and warns of those for which the winner is not known to have the longest log.
func (c *Change) addLengths(needed []kafka.TopicPartition, lengths map[kafka.TopicPartition]brokermeta.Lengths) {
	const maxWarnings = 10
	var more, unknown []kafka.TopicPartition
	warnings := 0
	for i, tp := range needed {
		l := lengths[tp]
		if len(l.Brokers) != 1 && !l.Complete() {
			unknown = append(unknown, tp)
		}
		if !l.Known() {
			continue
		}
		c.Steps[i].Plan += fmt.Sprintf(": %s would lead; %v", humanize.Broker(l.Brokers[0]), l)
		switch loss := l.Loss(); {
		case loss == "":
		case warnings == maxWarnings:
			more = append(more, tp)
		default:
			warnings++
			c.Notes = append(c.Notes, fmt.Sprintf("warning: %s: %s", tp, loss))
		}
	}
	if more != nil {
		c.Notes = append(c.Notes, "warning: the same goes for "+humanize.List(more)+"; --dry-run lists all")
	}
	if unknown != nil {
		c.Notes = append(c.Notes, "warning: the live replicas of "+humanize.List(unknown)+" could not all be compared, so one with a shorter log may win")
	}
}
