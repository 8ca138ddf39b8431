package failover

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/sim"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// Cases that generators have found, kept by name since a sample may miss them.

// onceBefore does something ahead of the controller's next such read or write.
func onceBefore(op, path string, act func(*play)) func(*play) {
	return func(p *play) {
		store := p.w.Active().Store
		store.Before = func(st sim.Step) {
			if st == (sim.Step{Op: op, Path: path}) {
				store.Before = nil
				act(p)
			}
		}
	}
}

func TestTopicGetsItsIDAfterAConflict(t *testing.T) {
	path := zkpaths.TopicPath("t")
	writeAgain := func(p *play) {
		data, version, _ := tree{p.w.ZK.Tree}.get(path)
		p.write(zkserver.Op{Kind: zkserver.OpSet, Path: path, Data: data, Version: version})
	}
	p, err := run(scenario{steps: do{onceBefore("set", path, writeAgain), topic("t", ids("1,2"))}}, kafka.V3_9IV0, 0)
	must(t, err)
	data, _, _ := tree{p.w.ZK.Tree}.get(path)
	if node, _ := zkpaths.DecodeTopic("t", data); node.ID.IsZero() {
		t.Errorf("the topic has no id: %s", data)
	}
}

// The deletion cannot write the state, and so sends no StopReplica. The brokers keep the old topic's id and leader epoch.
func TestTopicIsRemovedAsItsDeletionStarts(t *testing.T) {
	remove := onceBefore("set", zkpaths.PartitionStatePath(partition("t-0")), removeByHand("t"))
	for _, v := range versionsOf(scenario{}) {
		p, err := run(scenario{before: topic("t", ids("1,2")), steps: do{remove, deletion("t"), topic("t", ids("2,1"))}}, v, 0)
		must(t, err)
		p.served(t, v, map[string]string{"t": "[2 1]"})
	}
}

func TestNewTopicStartsBelowTheOldPartitionEpoch(t *testing.T) {
	t.Skip("known fault: the new state znode has version 0, and brokers from 3.3 on ignore a LeaderAndIsr with a lower version than they know")
	p, err := run(scenario{before: inTurn(topic("t", ids("1,2")), die(2), back(2)), steps: do{removeByHand("t"), topic("t", ids("2,1"))}}, kafka.V3_9IV0, 0)
	must(t, err)
	p.served(t, kafka.V3_9IV0, map[string]string{"t": "[2 1]"})
}

func TestEntriesOfARemovedTopicAreRemoved(t *testing.T) {
	t.Skip("known fault: as in Kafka, they stay in /admin/reassign_partitions, and the next controller applies them to a new topic of that name")
	failover := func(p *play) { p.w.Crash(firstController) }
	steps := do{byZnode("t-0=3,4"), removeByHand("t"), topic("t", ids("5")), lag(), failover}
	p, err := run(scenario{before: all(topic("t", ids("1,2")), lag(3)), steps: steps}, kafka.V3_9IV0, 0)
	must(t, err)
	if got := p.assignment("t"); got != "[5]" {
		t.Errorf("the new topic has the replicas %s, want [5]", got)
	}
}
