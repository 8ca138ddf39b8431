package failover

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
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
	node, _ := zkpaths.DecodeTopic("t", data)
	if node.ID.IsZero() {
		t.Errorf("the topic has no id: %s", data)
	}

	// Brokers get the id only with their next LeaderAndIsr. To repeat the write at once could overwrite a client's correction.
	knownID := func() kafka.TopicID { return p.w.Brokers[1].Hosted[partition("t-0")].TopicID }
	if !knownID().IsZero() {
		t.Errorf("the leader has the id %s already", knownID())
	}
	inTurn(die(2), back(2))(p)
	if knownID() != node.ID {
		t.Errorf("the leader has the id %s, want %s", knownID(), node.ID)
	}
	p.served(t, kafka.V3_9IV0, map[string]string{"t": "[1 2]"})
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

// A limit in docs/differences.md. The new state znode has version 0, and brokers from 3.3 on ignore a LeaderAndIsr
// with a lower version than they know, until they restart.
func TestNewTopicStartsBelowTheOldPartitionEpoch(t *testing.T) {
	p, err := run(scenario{before: inTurn(topic("t", ids("1,2")), die(2), back(2)), steps: do{removeByHand("t"), topic("t", ids("2,1"))}}, kafka.V3_9IV0, 0)
	must(t, err)
	tp := partition("t-0")
	if state, _ := p.w.Leadership(tp); state.Leader != 2 {
		t.Errorf("the new topic has the leader %d, want 2", state.Leader)
	}
	for _, id := range ids("1,2") {
		if got := p.w.Brokers[id].Hosted[tp].Leader; got != 1 {
			t.Errorf("broker %d takes %d for the leader, want the old leader 1", id, got)
		}
	}
	inTurn(die(1), back(1), die(2), back(2))(p)
	p.served(t, kafka.V3_9IV0, map[string]string{"t": "[2 1]"})
}

// A limit in docs/differences.md. As in Kafka, the next controller applies the entries to a new topic of that name.
func TestEntriesOfARemovedTopicStay(t *testing.T) {
	for _, c := range []struct {
		name   string
		remedy func(*play)
		want   string
	}{
		{"the plan stays", func(*play) {}, "[3 4]"},
		{"the plan is deleted", withdraw, "[5]"},
	} {
		steps := do{byZnode("t-0=3,4"), removeByHand("t"), c.remedy, topic("t", ids("5")), lag(), crashFirst}
		p, err := run(scenario{before: all(topic("t", ids("1,2")), lag(3)), steps: steps}, kafka.V3_9IV0, 0)
		must(t, err)
		if got := p.assignment("t"); got != c.want {
			t.Errorf("%s: the new topic has the replicas %s, want %s", c.name, got, c.want)
		}
	}
}
