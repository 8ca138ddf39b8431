package controller_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// The cases of testdata/scenarios/two-subjects that a script cannot express.

func TestCreateTopicsAndCreatePartitionsServeBothTopics(t *testing.T) {
	s := newScripted(t)
	assignment := map[int32][]kafka.BrokerID{0: {1}, 1: {1}}
	var created []events.NewTopicResult
	s.handle(events.CreateTopics{
		Topics: []events.NewTopic{
			{Name: "a", Partitions: -1, ReplicationFactor: -1, Assignment: assignment},
			{Name: "b", Partitions: -1, ReplicationFactor: -1, Assignment: assignment},
		},
		Reply: func(rows []events.NewTopicResult) { created = rows },
	})
	if len(created) != 2 || created[0].Partitions != 2 || created[1].Partitions != 2 {
		t.Fatalf("CreateTopics returned %+v, want two topics of two partitions", created)
	}

	s.killInTurn(1)
	more := [][]kafka.BrokerID{{2}, {3}}
	var grown []events.MorePartitionsResult
	s.handle(events.CreatePartitions{
		Topics: []events.MorePartitions{{Topic: "a", Count: 4, Assignment: more}, {Topic: "b", Count: 4, Assignment: more}},
		Reply: func(rows []events.MorePartitionsResult) {
			grown = rows
			for _, topic := range []string{"a", "b"} {
				s.wantState("at the reply", kafka.TopicPartition{Topic: topic, Partition: 3}, 3, 3)
			}
		},
	})
	if len(grown) != 2 || !grown[0].Pending || !grown[1].Pending {
		t.Errorf("CreatePartitions returned %+v, want both pending, since their old partitions have no leader", grown)
	}
}

func TestDeleteTopicsReportsTheErrorOfItsSecondTopic(t *testing.T) {
	s := newScripted(t)
	s.Active().Store.Inject(sim.Fault{Op: "create", Path: zkpaths.DeleteTopicPath("kept"), Code: zkpaths.NoAuth})
	var got []events.DeletedTopic
	s.handle(events.DeleteTopics{
		Topics: []events.TopicRef{{Name: "gone"}, {Name: "kept"}},
		Reply:  func(rows []events.DeletedTopic) { got = rows },
	})
	if len(got) != 2 || got[0].Error != kafka.NoError || got[1].Error != kafka.UnknownServerError {
		t.Errorf("DeleteTopics returned %+v, want an error only for the second topic", got)
	}
	if !s.deleted() || !s.exists(zkpaths.TopicPath("kept")) {
		t.Error("want only the first topic deleted")
	}
}

func TestDescribeListsAllTopicsAndPartitions(t *testing.T) {
	s := newScripted(t)
	s.create(zkpaths.TopicPath("new"), []byte(`{"version":1,"partitions":{"0":[1],"1":[2]}}`))
	s.must(s.Stabilize())
	for _, request := range []events.Describe{{All: true}, {Topics: []events.TopicRef{{Name: "gone"}, {Name: "kept"}, {Name: "new"}}}} {
		var got []string
		request.Reply = func(c events.Cluster) {
			for _, topic := range c.Topics {
				got = append(got, fmt.Sprintf("%s:%d", topic.Name, len(topic.Partitions)))
			}
		}
		s.handle(request)
		if want := []string{"gone:1", "kept:1", "new:2"}; !slices.Equal(got, want) {
			t.Errorf("with All=%t, the topics and their sizes are %v, want %v", request.All, got, want)
		}
	}
}

func TestDescribeListsAllBrokersOnAStandby(t *testing.T) {
	s := newScripted(t)
	var got events.Cluster
	standby := s.Candidate(1)
	standby.Put(events.Startup{})
	standby.Put(events.Describe{Reply: func(c events.Cluster) { got = c }})
	s.must(s.Stabilize())
	if len(got.Brokers) != 3 {
		t.Errorf("the brokers are %v, want all three", got.Brokers)
	}
}

func TestAlterPartitionChangesBothISRs(t *testing.T) {
	s := newScripted(t)
	s.Lagging[2], s.Lagging[3] = true, true
	s.handle(events.AlterPartition{
		Broker:      1,
		BrokerEpoch: s.Brokers[1].Epoch,
		Partitions:  []events.AlterPartitionRow{{Topic: "gone", ISR: []kafka.BrokerID{1, 2}}, {Topic: "kept", ISR: []kafka.BrokerID{1, 3}}},
		Reply:       func(kafka.ErrorCode, []events.AlterPartitionResult) {},
	})
	s.wantState("after the request", gone0, 1, 1, 2)
	s.wantState("after the request", kept0, 1, 1, 3)
}

func TestAlterPartitionCatchesUpOnBothStates(t *testing.T) {
	s := newScripted(t)
	s.Lagging[2], s.Lagging[3] = true, true
	request := events.AlterPartition{Broker: 1, BrokerEpoch: s.Brokers[1].Epoch}
	for _, tp := range []kafka.TopicPartition{gone0, kept0} {
		l, _ := s.Leadership(tp)
		l.ISR = []kafka.BrokerID{1, 2}
		s.ZK.Write(s.Admin, zkserver.Op{Kind: zkserver.OpSet, Path: zkpaths.PartitionStatePath(tp), Data: zkpaths.EncodePartitionState(l), Version: l.ZKVersion})
		row := events.AlterPartitionRow{Topic: tp.Topic, LeaderEpoch: l.LeaderEpoch, ZKVersion: l.ZKVersion + 1, ISR: []kafka.BrokerID{1}}
		request.Partitions = append(request.Partitions, row)
	}
	var got []events.AlterPartitionResult
	request.Reply = func(_ kafka.ErrorCode, rows []events.AlterPartitionResult) { got = rows }
	s.handle(request)
	if len(got) != 2 || got[0].Error != kafka.NoError || got[1].Error != kafka.NoError {
		t.Errorf("the answer is %+v, want both rows accepted", got)
	}
	s.wantState("after the request", gone0, 1, 1)
	s.wantState("after the request", kept0, 1, 1)
}

// askWithRowAhead sends a request whose first row is ahead, and returns the top-level error and those of the rows.
func (s *scripted) askWithRowAhead(version int16, second events.AlterPartitionRow) (codes []kafka.ErrorCode) {
	s.Active().Put(events.AlterPartition{
		Broker:      1,
		BrokerEpoch: s.Brokers[1].Epoch,
		Version:     version,
		Partitions:  []events.AlterPartitionRow{{Topic: "gone", LeaderEpoch: 9}, second},
		Reply: func(top kafka.ErrorCode, rows []events.AlterPartitionResult) {
			codes = append(codes, top)
			for _, row := range rows {
				codes = append(codes, row.Error)
			}
		},
	})
	s.must(s.Settle())
	return codes
}

// A NOT_CONTROLLER anywhere in the answer would make the leader repeat the whole request forever.
func TestOnlyTheRowThatIsAheadIsRefused(t *testing.T) {
	for version := range int16(4) {
		s := newScripted(t)
		got := s.askWithRowAhead(version, events.AlterPartitionRow{Topic: "kept", ISR: []kafka.BrokerID{1, 3}})
		if !slices.Equal(got, []kafka.ErrorCode{kafka.NoError, kafka.InvalidUpdateVersion, kafka.NoError}) {
			t.Errorf("version %d: the answer is %v", version, got)
		}
		s.wantState("after the request", kept0, 1, 1, 3)
	}
}

// Neither row is written, so no write is fenced. A deposed controller must still answer NOT_CONTROLLER, since after
// INVALID_UPDATE_VERSION the leader would not ask its successor.
func TestRoleIsCheckedIfAnyRowIsAhead(t *testing.T) {
	for version := range int16(4) {
		s := newScripted(t)
		s.ZK.Write(s.Admin, zkserver.Op{Kind: zkserver.OpSet, Path: zkpaths.ControllerEpoch, Data: []byte("7"), Version: zkserver.AnyVersion})
		got := s.askWithRowAhead(version, events.AlterPartitionRow{Topic: "kept", LeaderEpoch: -1})
		if !slices.Equal(got, []kafka.ErrorCode{kafka.NotController}) {
			t.Errorf("version %d: the answer is %v", version, got)
		}
	}
}

// With its Request set, the event lists only the partitions that have failed.
func TestAnswerWithoutErrorsClearsBothFailedReplicas(t *testing.T) {
	s := newScripted(t)
	state := s.Active().Controller().State()
	failures := map[kafka.TopicPartition]kafka.ErrorCode{gone0: kafka.KafkaStorageError, kept0: kafka.KafkaStorageError}
	request := &control.LeaderAndISRRequest{Partitions: []*control.PartitionState{{TopicPartition: gone0}, {TopicPartition: kept0}}}
	s.handle(events.LeaderAndISRResponse{Broker: 2, Request: request, Errors: failures})
	if failed := state.FailedReplicas(2); len(failed) != 2 {
		t.Fatalf("the failed replicas are %v, want both", failed)
	}
	s.handle(events.LeaderAndISRResponse{Broker: 2, Request: request})
	if failed := state.FailedReplicas(2); len(failed) != 0 {
		t.Errorf("the failed replicas are %v, want none", failed)
	}
}

func TestBothHeldRequestsAreRefusedAtTheEndOfTheTerm(t *testing.T) {
	s := newScripted(t)
	s.witnesses.silent = true
	var replies []kafka.ErrorCode
	s.handle(electPreferred(&replies))
	s.handle(electPreferred(&replies))
	s.handle(events.Shutdown{})
	if len(replies) != 2 {
		t.Errorf("the replies are %v, want two refusals", replies)
	}
}

func TestBothDeadBrokersLoseTheirChannels(t *testing.T) {
	s := newScripted(t)
	s.Kill(2)
	s.Kill(3)
	s.must(s.Stabilize())
	if links := s.Active().Links; len(links) != 1 || links[1] == nil {
		t.Errorf("the channels are %v, want only that to broker 1", links)
	}
}

func TestMissingFoldersOfBothDeadBrokersAreForgotten(t *testing.T) {
	s := newScripted(t)
	s.disks.lostGone[2], s.disks.lostGone[3] = true, true
	s.disks.slow[1] = true // the replicas are not created again until their leader is verified
	s.replaceController()
	s.must(s.Bounce(2))
	s.must(s.Bounce(3))
	s.must(s.Stabilize())
	if got := s.Active().Controller().Gauges().Missing; len(got) != 2 {
		t.Fatalf("the missing folders are %+v, want one on each follower", got)
	}
	s.Kill(2)
	s.Kill(3)
	s.must(s.Stabilize())
	if got := s.Active().Controller().Gauges().Missing; len(got) > 0 {
		t.Errorf("after both failures, the missing folders are %+v", got)
	}
}

// Either broker may have lost its disk, so neither may lead on the strength of what it said before its restart.
func TestBothRestartedBrokersAreVerifiedAgain(t *testing.T) {
	s := newScripted(t)
	s.createTopic("a", 2)
	s.createTopic("b", 3)
	a0, b0 := kafka.TopicPartition{Topic: "a"}, kafka.TopicPartition{Topic: "b"}
	s.disks.slow[2], s.disks.slow[3] = true, true
	for range 2 {
		s.must(s.Bounce(2))
		s.must(s.Bounce(3))
		s.must(s.Stabilize())
		s.wantState("before the answers", a0, kafka.NoLeader, 2)
		s.wantState("before the answers", b0, kafka.NoLeader, 3)
		s.describeDisksLate(2, 3)
		s.wantState("after the answers", a0, 2, 2)
		s.wantState("after the answers", b0, 3, 3)
	}
}

// Broker 3 fails last, so it alone is certain to have all records.
func TestBothFailuresThatWaitedForAWitnessAreHandledInOrder(t *testing.T) {
	s := newScripted(t)
	s.createTopic("new", 2, 3)
	s.witnesses.silent = true
	s.killInTurn(2, 3)
	s.witnessLate()
	s.wantState("with a witness", kafka.TopicPartition{Topic: "new"}, kafka.NoLeader, 3)
}

func TestVisibleControllerIsReplacedInBothNewTopics(t *testing.T) {
	s := newScripted(t)
	s.Options.Self = &kafka.Broker{ID: 100}
	s.failOver()
	s.create(zkpaths.TopicPath("a"), []byte(`{"version":1,"partitions":{"0":[100,1,2]}}`))
	s.createTopic("b", 100, 1, 2)
	for _, topic := range []string{"a", "b"} {
		s.wantState("after the correction", kafka.TopicPartition{Topic: topic}, 3, 1, 2, 3)
	}
}

// Broker 3 is dead. Only the partitions whose leader names it get a new leader epoch, and each gets one.
func TestFollowerIsLeftOutOfSomeRows(t *testing.T) {
	s := newScripted(t)
	for _, topic := range []string{"a", "b", "c"} {
		s.createTopic(topic, 1, 2, 3)
	}
	s.killInTurn(3)
	row := func(topic string, isr ...kafka.BrokerID) events.AlterPartitionRow {
		return events.AlterPartitionRow{Topic: topic, LeaderEpoch: 1, ZKVersion: 1, ISR: isr}
	}
	var codes []kafka.ErrorCode
	s.handle(events.AlterPartition{Broker: 1, BrokerEpoch: s.Brokers[1].Epoch,
		Partitions: []events.AlterPartitionRow{row("a", 1, 2, 3), row("b", 1, 2), row("c", 1, 2, 3), row("a", 1, 2, 3)},
		Reply: func(_ kafka.ErrorCode, rows []events.AlterPartitionResult) {
			for _, r := range rows {
				codes = append(codes, r.Error)
			}
		}})
	if want := []kafka.ErrorCode{kafka.FencedLeaderEpoch, kafka.NoError, kafka.FencedLeaderEpoch, kafka.FencedLeaderEpoch}; !slices.Equal(codes, want) {
		t.Errorf("the answers are %v, want %v", codes, want)
	}
	for topic, want := range map[string]int32{"a": 2, "b": 1, "c": 2} {
		if got, _ := s.Leadership(kafka.TopicPartition{Topic: topic}); got.LeaderEpoch != want {
			t.Errorf("%s-0 has the leader epoch %d, want %d", topic, got.LeaderEpoch, want)
		}
	}
}

// proposeDeadFollower lets broker 1 propose broker 3 for kept-0, as a leader of Kafka 2.8 does.
func (s *scripted) proposeDeadFollower(known kafka.Leadership) {
	row := events.AlterPartitionRow{Topic: kept0.Topic, LeaderEpoch: known.LeaderEpoch, ZKVersion: known.ZKVersion, ISR: []kafka.BrokerID{1, 2, 3}}
	s.handle(events.AlterPartition{Broker: 1, BrokerEpoch: s.Brokers[1].Epoch, Partitions: []events.AlterPartitionRow{row},
		Reply: func(kafka.ErrorCode, []events.AlterPartitionResult) {}})
}

// After a failover, a working leader is unverified until it has described its disks.
func TestUnverifiedLeaderGetsTheEpochThatFencesItsFollower(t *testing.T) {
	s := newScripted(t)
	s.killInTurn(3)
	s.disks.slow[1] = true
	s.failOver()
	before, _ := s.Leadership(kept0)
	s.proposeDeadFollower(before)
	for _, id := range []kafka.BrokerID{1, 2} {
		if got := s.Brokers[id].Hosted[kept0].LeaderEpoch; got != before.LeaderEpoch+1 {
			t.Errorf("broker %d has the leader epoch %d, want %d", id, got, before.LeaderEpoch+1)
		}
	}
}

// Only the sender of a proposal has shown that it has the folder.
func TestUnverifiedLeaderThatWasSetByHandStaysWithheld(t *testing.T) {
	s := newScripted(t)
	s.killInTurn(3)
	s.disks.slow[2] = true
	s.failOver()
	before, _ := s.Leadership(kept0)
	edited := before
	edited.Leader = 2
	s.ZK.Write(s.Admin, zkserver.Op{Kind: zkserver.OpSet, Path: zkpaths.PartitionStatePath(kept0), Data: zkpaths.EncodePartitionState(edited), Version: zkserver.AnyVersion})
	s.Notes = nil
	s.proposeDeadFollower(before)
	if !s.sentLeaderAndISR(1, kept0) || s.sentLeaderAndISR(2, kept0) {
		t.Error("want a LeaderAndIsr for broker 1, and none for broker 2")
	}
}
