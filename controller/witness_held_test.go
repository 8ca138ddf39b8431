package controller_test

import (
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/role"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// electPreferred returns a request for an election of gone-0, which appends its results to replies.
func electPreferred(replies *[]kafka.ErrorCode) events.ElectLeaders {
	return events.ElectLeaders{
		Partitions: []kafka.TopicPartition{gone0},
		Reply:      func(top kafka.ErrorCode, _ []events.ElectionResult) { *replies = append(*replies, top) },
	}
}

func TestPreferredElectionsWaitForAWitness(t *testing.T) {
	for name, elect := range map[string]func(*scripted){
		"request":       func(s *scripted) { s.handle(electPreferred(new([]kafka.ErrorCode))) },
		"balance check": func(s *scripted) { s.handle(events.AutoPreferredElection{}) },
		"znode": func(s *scripted) {
			s.create(zkpaths.PreferredElection, []byte(`{"version":1,"partitions":[{"topic":"gone","partition":0}]}`))
			s.must(s.Stabilize())
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScripted(t)
			s.startInTurn(1)
			s.witnesses.silent = true
			elect(s)
			s.wantState("without a witness", gone0, 2, 1, 2, 3)
			s.witnessLate()
			s.wantState("with a witness", gone0, 1, 1, 2, 3)
		})
	}
}

func TestUncleanElectionsWaitForAWitness(t *testing.T) {
	for _, enabled := range []events.Event{events.UncleanElectionEnabled{}, events.TopicUncleanElectionEnabled{Topic: "gone"}} {
		t.Run(enabled.Name(), func(t *testing.T) {
			s := newScripted(t)
			s.killInTurn(3, 2, 1)
			s.startInTurn(2)
			s.witnesses.silent = true
			s.create(zkpaths.TopicConfigPath("gone"), []byte(`{"version":1,"config":{"unclean.leader.election.enable":"true"}}`))
			s.handle(enabled)
			s.wantState("without a witness", gone0, noLeader, 1)
			s.witnessLate()
			s.wantState("with a witness", gone0, 2, 2)
		})
	}
}

func TestReassignmentsWaitForAWitness(t *testing.T) {
	for name, reassign := range map[string]func(*scripted){
		"znode": func(s *scripted) { s.reassignGone(2) },
		"request": func(s *scripted) {
			s.handle(events.AlterReassignments{
				Partitions: []events.ReassignmentRow{{Partition: gone0, Target: []kafka.BrokerID{2}}},
				Reply:      func(kafka.ErrorCode, []events.RowError) {},
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScripted(t)
			s.witnesses.silent = true
			reassign(s)
			s.wantReplicasOfGone("without a witness", 1, 2, 3)
			s.witnessLate()
			s.wantReplicasOfGone("with a witness", 2)
		})
	}
}

// Kafka does nothing if the znode is absent (spec/controller.md §7.9), so there is nothing to ask the brokers for.
func TestAbsentPlanNeedsNoWitness(t *testing.T) {
	s := newScripted(t)
	s.witnesses.silent = true
	s.handle(events.ZkPartitionReassignment{})
	if s.witnesses.asked {
		t.Error("the controller waits for a witness")
	}
}

func TestISRGrowsWithoutAWitnessButDoesNotShrink(t *testing.T) {
	s := newScripted(t)
	s.Lagging[2], s.Lagging[3] = true, true
	s.witnesses.silent = true
	s.ChangeISR(s.Brokers[1], gone0, []kafka.BrokerID{1})
	s.must(s.Stabilize())
	s.wantState("without a witness", gone0, 1, 1, 2, 3)
	s.witnessLate()
	s.wantState("with a witness", gone0, 1, 1)

	s.witnesses.silent = true
	s.Lagging[2] = false
	s.must(s.Stabilize())
	s.wantState("after broker 2 has caught up", gone0, 1, 1, 2)
}

func TestShrinkInASecondRowNeedsAWitness(t *testing.T) {
	s := newScripted(t)
	s.Lagging[2], s.Lagging[3] = true, true
	s.witnesses.silent = true
	s.handle(events.AlterPartition{
		Broker:      1,
		BrokerEpoch: s.Brokers[1].Epoch,
		Partitions:  []events.AlterPartitionRow{{Topic: "gone", ISR: []kafka.BrokerID{1, 2, 3}}, {Topic: "kept", ISR: []kafka.BrokerID{1}}},
		Reply:       func(kafka.ErrorCode, []events.AlterPartitionResult) {},
	})
	s.wantState("without a witness", kept0, 1, 1, 2, 3)
	s.witnessLate()
	s.wantState("with a witness", kept0, 1, 1)
}

// The controller still counts the failed broker as alive, and would let it lead the new topic.
func TestEveryEventWaitsBehindAFailureWithoutAWitness(t *testing.T) {
	s := newScripted(t)
	s.witnesses.silent = true
	s.killInTurn(1)
	s.createTopic("new", 1, 2)
	new0 := kafka.TopicPartition{Topic: "new"}
	if l, elected := s.Leadership(new0); elected {
		t.Errorf("without a witness, %s has got the leader %d", new0, l.Leader)
	}
	s.wantState("without a witness", gone0, 1, 1, 2, 3)
	s.witnessLate()
	s.wantState("with a witness", gone0, 2, 2, 3)
	s.wantState("with a witness", new0, 2, 2)
}

func TestISRChangeOfAnUnknownTopicIsAnsweredWithoutAWitness(t *testing.T) {
	s := newScripted(t)
	s.witnesses.silent = true
	var results []events.AlterPartitionResult
	s.handle(events.AlterPartition{
		Broker: 1, BrokerEpoch: s.Brokers[1].Epoch,
		Partitions: []events.AlterPartitionRow{{Topic: "unknown"}},
		Reply:      func(_ kafka.ErrorCode, rows []events.AlterPartitionResult) { results = rows },
	})
	if len(results) != 1 || results[0].Error != kafka.UnknownTopicOrPartition {
		t.Errorf("the results are %+v, want UNKNOWN_TOPIC_OR_PARTITION", results)
	}
}

func TestHeldRequestIsNotOvertakenByALaterOne(t *testing.T) {
	s := newScripted(t)
	s.witnesses.silent = true
	var order []string
	request := func(name string) events.Event {
		return events.ElectLeaders{Reply: func(kafka.ErrorCode, []events.ElectionResult) { order = append(order, name) }}
	}
	s.handle(request("held"))
	s.witnesses.silent = false
	s.Active().Put(events.BrokerChange{})
	s.handle(request("later"))
	if !slices.Equal(order, []string{"held", "later"}) {
		t.Errorf("the requests were answered in the order %q", order)
	}
}

// Otherwise the client would wait for its timeout before it looks for the next controller.
func TestHeldRequestIsRefusedAtTheEndOfTheTerm(t *testing.T) {
	s := newScripted(t)
	s.witnesses.silent = true
	s.killInTurn(3) // this holds every event, but must not hold the shutdown
	var replies []kafka.ErrorCode
	s.handle(electPreferred(&replies))
	if len(replies) > 0 {
		t.Fatalf("without a witness, the replies are %v", replies)
	}
	s.handle(events.Shutdown{})
	if len(replies) != 1 {
		t.Errorf("the replies are %v, want one refusal", replies)
	}
	if s.witnesses.asked {
		t.Error("the question has outlasted the term")
	}
}

// The answer then comes while the handler reads.
func TestQuestionForAWitnessLastsFromTheFirstReadToTheEndOfTheEvent(t *testing.T) {
	for _, ev := range []events.Event{events.BrokerChange{}, events.ZkPartitionReassignment{}} {
		s := newScripted(t)
		var asked []bool
		s.Active().Store.Before = func(sim.Step) { asked = append(asked, s.witnesses.asked) }
		s.handle(ev)
		if len(asked) == 0 || !asked[0] || s.witnesses.asked {
			t.Errorf("%s: the question was open during the reads: %v; afterward: %t", ev.Name(), asked, s.witnesses.asked)
		}
	}
}

func TestFailoverWithoutAWitnessIsFinishedWhenOneAnswers(t *testing.T) {
	s := newScripted(t)
	s.createTopic("other", 2, 1)
	other0 := kafka.TopicPartition{Topic: "other"}
	s.witnesses.silent = true
	s.replaceController()
	s.Kill(1)
	s.reassignGone(2)
	s.wantState("without a witness", kept0, 1, 1, 2, 3)
	s.wantState("without a witness", other0, 2, 1, 2)
	s.wantReplicasOfGone("without a witness", 1, 2, 3)

	s.witnessLate()
	s.wantState("with a witness", kept0, 2, 2, 3)
	s.wantState("with a witness", other0, 2, 2)
	s.wantReplicasOfGone("with a witness", 2)
	s.createTopic("new", 3)
	s.wantState("after the failover", kafka.TopicPartition{Topic: "new"}, 3, 3)
}

func TestRestOfAFailoverIsRetriedAfterAnError(t *testing.T) {
	s := newScripted(t)
	s.witnesses.silent = true
	c := s.replaceController()
	s.Kill(1)
	s.reassignGone(2)
	c.Store.Inject(sim.Fault{Op: "get", Path: zkpaths.ReassignPartitions, Code: zkpaths.Failed})
	s.witnessLate()
	s.wantReplicasOfGone("after the error", 1, 2, 3)
	s.Advance(time.Second)
	s.must(s.Stabilize())
	s.wantReplicasOfGone("after the retry", 2)
}

// failTogether ends the registrations of all brokers without a witness.
func (s *scripted) failTogether() {
	s.witnesses.silent = true
	s.killInTurn(1, 2, 3)
	s.witnesses.silent = false
}

// The absent broker could return with an empty disk.
func TestFirstBrokerAfterAnOutageLeadsAndTheAbsentLeaveTheISRs(t *testing.T) {
	s := newScripted(t)
	s.createTopic("other", 1, 2)
	other0 := kafka.TopicPartition{Topic: "other"}
	s.failTogether()
	s.wantState("during the outage", gone0, noLeader, 1, 2, 3)
	s.startInTurn(3)
	s.wantState("after the outage", gone0, 3, 3)
	if l, _ := s.Leadership(other0); len(l.ISR) != 1 {
		t.Errorf("%s has the ISR %v, want one member", other0, l.ISR)
	}
}

func TestEndOfAnOutageLeavesAloneTheAbsentReplicasThatCannotLeaveAnISR(t *testing.T) {
	s := newScripted(t)
	s.createTopic("only-replica", 3)
	s.killInTurn(3)
	s.failTogether()
	s.records = nil
	s.startInTurn(4)
	if got := s.transitionsOn(3); len(got) > 0 {
		t.Errorf("the start of broker 4 has caused the transitions %+v", got)
	}
}

// Kafka's failover takes them out only from 2.3 on.
func TestAbsentBrokersStayInLeaderlessISRsAfterAnOutageInOldVersions(t *testing.T) {
	s := newScripted(t)
	s.createTopic("other", 1, 2)
	s.Options.Version = kafka.V2_2IV0
	s.failOver()
	s.failTogether()
	s.startInTurn(3)
	s.wantState("after the outage", kafka.TopicPartition{Topic: "other"}, noLeader, 1, 2)
}

// Brokers that have only lost ZooKeeper may have records that the first one lacks.
func TestFirstBrokerAfterAnOutageWaitsBrieflyForOthersThatStillRun(t *testing.T) {
	s := newScripted(t)
	s.failTogether()
	s.witnesses.absentRun = true
	s.startInTurn(3)
	if !slices.ContainsFunc(s.records, func(r record.Record) bool { return r.AbsentBrokersAnswered }) {
		t.Error("the event log does not say that the others have answered")
	}
	s.wantAt(s.ZK.Now+role.StartupWait, "the election", func() bool {
		l, _ := s.Leadership(gone0)
		return l.Leader == 3
	})
}

func TestWaitForOthersBeginsAgainIfTheFirstBrokerFails(t *testing.T) {
	s := newScripted(t)
	s.failTogether()
	s.witnesses.absentRun = true
	s.startInTurn(3)
	s.killInTurn(3)
	s.Advance(time.Second)
	s.startInTurn(2)
	s.wantAt(s.ZK.Now+role.StartupWait, "the election", func() bool {
		l, _ := s.Leadership(gone0)
		return l.Leader == 2
	})
}

func TestPlanWaitsForTheFirstBrokerAfterAnOutage(t *testing.T) {
	s := newScripted(t)
	s.failTogether()
	s.reassignGone(2, 4)
	s.wantReplicasOfGone("during the outage", 1, 2, 3)
	s.startInTurn(2, 4)
	s.wantReplicasOfGone("after the outage", 2, 4)
	if s.exists(zkpaths.ReassignPartitions) {
		t.Error("the plan has not ended")
	}
}
