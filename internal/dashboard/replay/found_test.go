package replay_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/dashboard/replay"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Cases of free play, by name. play checks all their steps, so a case needs only what is special about it.

// playBoth plays a script on both protocols, and passes on the replay that the first page then has.
func playBoth(t *testing.T, script []string, check func(*player, *replay.Replay)) {
	for _, profile := range []string{"2.6", "3.9"} {
		t.Run(profile, func(t *testing.T) {
			play(t, profile, script, func(p *player) {
				r := p.latest(nil)
				if check(p, r); p.Failed() {
					p.Log(transcript(r.Steps))
				}
			})
		})
	}
}

func (p *player) latest(follow *kafka.TopicPartition) *replay.Replay {
	return replay.Build(p.ring, replay.Query{Event: replay.Latest(p.ring, math.MaxUint64), Follow: follow})
}

// step returns the index of the first step with a phrase.
func (p *player) step(r *replay.Replay, phrase string) int {
	p.Helper()
	i := slices.IndexFunc(r.Steps, func(s replay.Step) bool { return strings.Contains(s.Says, phrase) })
	if i < 0 {
		p.Fatalf("no step says %q:\n%s", phrase, transcript(r.Steps))
	}
	return i
}

// wantBox checks the role and the caveat of a broker in some steps.
func (p *player) wantBox(steps []replay.Step, id kafka.BrokerID, want string) {
	p.Helper()
	for _, s := range steps {
		if b := s.Brokers[id-1]; strings.TrimSpace(fmt.Sprint(b.Says, " ", b.Caveat)) != want {
			p.Errorf("in step %s, broker %d is drawn as %+v, want %s", s.Name(), id, b, want)
		}
	}
}

func TestFollowerThatRejoinedIsInSyncWhenItsLeaderDies(t *testing.T) {
	playBoth(t, []string{"kill broker=3", "wait 1s", "start broker=3", "wait 9s", "kill broker=2", "wait 1s"}, func(p *player, r *replay.Replay) {
		p.wantBox(r.Steps[:p.step(r, "broker 3 is elected")], 3, "in sync")
	})
}

func TestPausedFollowerStaysOutOfSyncWhenItsLeaderDies(t *testing.T) {
	playBoth(t, []string{"load topic=orders&acks=1&rate=2", "pause broker=3", "wait 15s", "kill broker=2", "wait 1s"}, func(p *player, r *replay.Replay) {
		p.wantBox(r.Steps[:p.step(r, "there is no leader")], 3, "out of sync")
	})
}

func TestControllerHandsOverBeforeItIsKilled(t *testing.T) {
	playBoth(t, []string{"kill broker=1", "wait 1s"}, func(p *player, r *replay.Replay) {
		const first = "In Kafka, /controller and /brokers/ids/1 vanish together"
		killed := p.step(r, "Broker 1 killed")
		if p.step(r, first) != 0 || killed != 1 || r.Title != "broker 1 killed" {
			p.Errorf("the replay %q does not begin with one step for the handover", r.Title)
		}
		if s := r.Steps[0]; s.Controller == 1 || s.Epoch != 2 || s.Partition.Short != "orders-2 Online" {
			p.Errorf("the handover ends with controller %d in epoch %d, which has %q", s.Controller, s.Epoch, s.Partition.Short)
		}
		for k := range p.ring.Back(math.MaxUint64) {
			if e := k.Head(); e.TookOver && e.Epoch == 2 { // its line in the timeline leads to its steps
				p.step(replay.Build(p.ring, replay.Query{Event: k.Seq()}), "writes /controller_epoch")
			}
		}
		if m := r.Steps[0].Method; m.Kafka != "" {
			p.Errorf("the handover is said to be %s", m.Kafka)
		}
		p.wantBox(r.Steps[:killed], 1, "leader")
		p.wantBox(r.Steps[killed:killed+1], 1, "down not yet noticed")
		p.wantBox(r.Steps[killed+1:], 1, "down")
	})
}

func TestOtherBrokersHandNothingOver(t *testing.T) {
	playBoth(t, []string{"crash broker=2", "delete-znode path=/controller", "wait 1s"}, func(p *player, r *replay.Replay) {
		if p.step(r, "Broker 2 crashed") != 0 {
			p.Error("the crash is not the first step")
		}
	})
}

func TestStartedBrokerIsNotDown(t *testing.T) {
	playBoth(t, []string{"kill broker=2", "wait 1s", "start broker=2", "wait 1s"}, func(p *player, r *replay.Replay) {
		p.wantBox(r.Steps[:1], 2, "starting")
	})
}

func TestBrokerOutlivesItsSession(t *testing.T) {
	playBoth(t, []string{"fault expire-session 2", "wait 1s"}, func(p *player, r *replay.Replay) {
		// Its caveat depends on whether the controller has found it gone, or already back.
		if b := r.Steps[p.step(r, "broker 3 is elected")].Brokers[1]; b.Says != "leader" || b.Caveat == "" {
			p.Errorf("when its successor is elected, broker 2 is drawn as %+v", b)
		}
	})
}

func TestDeletionFollowsAPartitionOfTheDeadBroker(t *testing.T) {
	script := []string{"move partition=orders-0&replicas=1,2", "wait 9s", "kill broker=3", "wait 1s", "delete-topic topic=orders", "wait 1s"}
	playBoth(t, script, func(p *player, r *replay.Replay) {
		p.step(r, "Replica 3 goes from OfflineReplica to ReplicaDeletionIneligible")
	})
}

func TestReassignmentSaysThatItWaitsForAPausedBroker(t *testing.T) {
	const waits = "The reassignment waits for broker 1 to catch up and join the ISR, but broker 1 paused replication."
	playBoth(t, []string{"pause broker=1", "wait 1s", "move partition=orders-0&replicas=1,2", "wait 1s"}, func(p *player, r *replay.Replay) {
		if p.step(r, waits) != len(r.Steps)-1 {
			p.Error("that is not the last step")
		}
		p.do("resume broker=1")
		p.do("wait 1s")
		if steps := transcript(p.latest(r.Follows).Steps); strings.Contains(steps, "reassignment waits") {
			p.Errorf("after the broker has resumed:\n%s", steps)
		}
	})
}

func TestTwoBrokersLeadAfterACutFromZooKeeper(t *testing.T) {
	playBoth(t, []string{"load topic=orders&acks=1&rate=2", "wait 1s", "fault cut-zookeeper 2", "wait 9s"}, func(p *player, _ *replay.Replay) {
		r := p.latest(&kafka.TopicPartition{Topic: "orders"})
		last := r.Steps[len(r.Steps)-1:]
		p.step(r, "broker 2 keeps the")
		p.wantBox(last, 2, "leader not registered")
		p.wantBox(last, 3, "leader")
	})
}

func TestSecondKillFollowsThePartitionWithoutALeader(t *testing.T) {
	// When broker 3 dies, wide-0 and wide-1 elect broker 1, but wide-2 has no replica left.
	topic := `write-znode path=/brokers/topics/wide&data={"version":1,"partitions":{"0":[3,1,2],"1":[3,1,2],"2":[2,3]}}`
	script := []string{"delete-topic topic=orders", topic, "wait 1s", "kill broker=2", "wait 1s", "kill broker=3", "wait 1s"}
	playBoth(t, script, func(p *player, r *replay.Replay) {
		p.step(r, "wide-2 goes from OnlinePartition to OfflinePartition")
		p.step(r, "there is no leader")
		if says := p.page().says(); !strings.HasPrefix(says, "wide-2 has no leader") {
			p.Errorf("now says %q", says)
		}
	})
}

func TestReturningBrokerCompletesADeletion(t *testing.T) {
	// The broker's return also gives alone-0 its leader back.
	topic := `write-znode path=/brokers/topics/alone&data={"version":1,"partitions":{"0":[3]}}`
	script := []string{topic, "wait 1s", "kill broker=3", "wait 1s", "delete-topic topic=orders", "wait 1s", "start broker=3", "wait 1s"}
	playBoth(t, script, func(p *player, r *replay.Replay) {
		p.step(r, "deletes /brokers/topics/orders. The topic orders is gone.")
		last := r.Steps[len(r.Steps)-1:]
		if p.wantBox(last, 3, "no replica"); last[0].Own[0].Says != "absent" {
			p.Errorf("the topic's znode is drawn as %q", last[0].Own[0].Says)
		}
		p.wantNews("good", "deleted orders")
		if p.follows != "alone-0" {
			p.Errorf("now follows %s", p.follows)
		}
	})
}

func TestFailoverSaysWhyADeadReplicaIsIneligible(t *testing.T) {
	playBoth(t, []string{"kill broker=3", "wait 1s", "delete-znode path=/controller", "wait 1s"}, func(p *player, _ *replay.Replay) {
		p.step(p.latest(&kafka.TopicPartition{Topic: "orders"}), "Replica 3 starts as ReplicaDeletionIneligible. A new controller gives that state to every replica whose broker is down")
	})
}

func TestElectionThatChangesNothingStillFollowsAPartition(t *testing.T) {
	playBoth(t, []string{"kill broker=3", "wait 1s", "elect type=preferred", "wait 1s"}, func(p *player, r *replay.Replay) {
		if p.step(r, "broker 3, the preferred replica, is unavailable or not in the ISR"); r.Follows == nil {
			p.Error("the replay follows no partition")
		}
	})
}

func TestTopicGrowsWhileNoBrokerAnswers(t *testing.T) {
	script := []string{"crash broker=3", "wait 9s", "crash broker=1", "wait 2s", "kill broker=2", "wait 2s",
		"grow-topic partitions=4&topic=orders", "wait 9s", "start broker=1", "wait 2s"}
	playBoth(t, script, func(*player, *replay.Replay) {})
}

func TestUnregisteredFollowerIsFenced(t *testing.T) {
	script := []string{"load topic=orders&acks=1&rate=2", "pause broker=3", "wait 9s", "fault cut-zookeeper 3", "wait 25s", "resume broker=3", "wait 2s"}
	play(t, "2.8", script, func(p *player) {
		r := p.latest(&kafka.TopicPartition{Topic: "orders"})
		fences := r.Steps[p.step(r, "leaves it out of the ISR, and fences it by raising the leader epoch of orders-0 to 1")]
		if fences.Method.Func != "fenceLeftOut" || strings.Contains(fences.Says, "OnlinePartition") {
			p.Errorf("the step has the method %+v:\n%s", fences.Method, transcript(r.Steps))
		}
	})
}
