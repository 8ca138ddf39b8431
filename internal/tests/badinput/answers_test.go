package badinput

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	plan   = zkpaths.ReassignPartitions
	clicks = zkpaths.BrokerTopics + "/clicks"
)

func onEachVersion(t *testing.T, play func(u *user)) {
	for _, v := range versions {
		t.Run(v.String(), func(t *testing.T) { play(newUser(t, 1, controller.Options{Version: v, DeleteTopics: true})) })
	}
}

func move(topic, partition, replicas string) string {
	return `{"version":1,"partitions":[{"topic":"` + topic + `","partition":` + partition + `,"replicas":` + replicas + `}]}`
}

func onBrokers(replicas string) string { return `{"version":1,"partitions":{"0":` + replicas + `}}` }

func TestRefusalsAreInTheTimeline(t *testing.T) {
	onEachVersion(t, func(u *user) {
		u.write(plan, move("pya", "0", "[3,2]"))
		u.expect("reassignment of pya-0 refused: there is no such partition. Remedy: correct the entry and ask again; the nearest topic is pay")
		u.write(plan, move("pay", "9", "[3,2]"))
		u.expect("reassignment of pay-9 refused: there is no such partition. Remedy: correct the entry")
		u.write(plan, move("pay", "0", "[3,3]"))
		u.expect("reassignment of pay-0 refused: the replica list [3,3] names broker 3")
		u.write(zkpaths.DeleteTopicPath("order"), "")
		u.expect("deletion of order refused: there is no such topic. Remedy: create the marker again with the right name; the nearest topic is orders")
		u.write(zkpaths.ISRNotificationPath("isr_change_0000000001"), `{"version":1,"partitions":[{"topic":"pya","partition":0}]}`)
		u.expect("ISR change of pya-0 ignored: there is no such partition")
		u.write(zkpaths.ISRNotificationPath("isr_change_0000000002"), `{`)
		u.expect("/isr_change_notification/isr_change_0000000002 ignored: it is not JSON: unexpected EOF. Remedy: create another notification")
		u.write(zkpaths.TopicPath("a b"), onBrokers("[1]"))
		u.expect("topic a b ignored: it is withheld from brokers, because the topic name has the character ' '")
		u.write(zkpaths.BrokerPath(4), `{"version":4,"endpoints":["PLAINTEXT://h4:9092"]},"rack":"east"}`)
		u.expect("a part of /brokers/ids/4 ignored: the JSON ends before")
		u.remove(zkpaths.BrokerPath(4))
		u.expect("a part of /brokers/ids/4 is no longer ignored")
		u.write(zkpaths.PreferredElection, `{"version":1,"partitions":[{"topic":"pya","partition":0}]}`)
		u.expect("preferred election of pya-0 refused: ")
		u.expectUnresolved()
	})
}

func TestValidWritesHaveNoProblems(t *testing.T) {
	onEachVersion(t, func(u *user) {
		u.write(plan, `{"version":1,"partitions":[{"topic":"pay","partition":0,"replicas":[3,2]},{"topic":"pay","partition":1,"replicas":[1]}]}`)
		u.write(zkpaths.DeleteTopicPath("orders"), "")
		u.write(zkpaths.ISRNotificationPath("isr_change_0000000001"), `{"version":1,"partitions":[{"topic":"orders","partition":0}]}`) // a leader is late
		u.failover()
		u.expect()
	})
}

func TestDisabledDeletionIsRefused(t *testing.T) {
	u := newUser(t, 1, controller.Options{Version: kafka.V3_9IV0})
	u.write(zkpaths.DeleteTopicPath("pay"), "")
	u.expect("deletion of pay refused: delete.topic.enable is false")
	u.w.Crash(u.last)
	u.put(zkpaths.DeleteTopicPath("orders"), "")
	u.startController()
	u.expect("deletion of orders refused: delete.topic.enable is false")
}

func TestWaitsStayVisibleUntilTheyEnd(t *testing.T) {
	onEachVersion(t, func(u *user) {
		const moving, creating = "reassignment of pay-0 waits: broker 4 is not registered", "creation of clicks-0 waits: brokers 7 and 8 are not registered"
		u.write(plan, move("pay", "0", "[1,4]"))
		u.write(clicks, onBrokers("[7,8]"))
		u.w.Kill(3)
		u.settle()
		u.write(zkpaths.DeleteTopicPath("orders"), "")
		const deleting = "deletion of orders waits: broker 3 is not registered"
		u.expect(moving, creating, deleting)
		u.expectUnresolved(moving, creating, deleting)

		u.failover()
		u.answers()
		got := u.ring.Unresolved(u.read)
		if len(got) != 3 || got[0].Run != "102" {
			u.fail("the next controller has %v", got)
		}
		u.must(u.w.Start(3, nil))
		u.settle()
		u.expect("deletion of orders no longer waits")
		u.must(u.w.Start(4, nil))
		u.settle()
		u.expect("reassignment of pay-0 no longer waits")
		u.expectUnresolved(creating)
		u.remove(clicks)
		u.expectUnresolved()
	})
}

func TestWaitForAWitnessIsVisible(t *testing.T) {
	u := newUser(t, 1, controller.Options{Version: kafka.V3_9IV0, DeleteTopics: true})
	second, third := u.w.Brokers[2], u.w.Brokers[3]
	sessions := [2]int64{second.Session, third.Session}
	second.Session, third.Session = 0, 0 // silent, but still registered
	u.w.Kill(1)
	u.settle()
	u.write(clicks, onBrokers("[2,3]"))
	want := []string{"the controller waits: a broker is gone, but leaders and ISRs stay as they are", "TopicChange waits: no broker has shown"}
	u.expect(want...)
	u.expectUnresolved(want...)
	second.Session, third.Session = sessions[0], sessions[1]
	u.w.Active().Put(events.BrokerChange{})
	u.settle()
	u.expectUnresolved()
	u.expectServed("clicks-0", 2, 3)
}

func TestUnreadableRequestIsReadAgain(t *testing.T) {
	for _, typo := range []string{strings.Replace(move("pay", "0", "[3,2]"), "replicas", "replica", 1), `{"version":1,"partitions":[]}`, ""} {
		onEachVersion(t, func(u *user) {
			u.write(plan, typo)
			u.expectUnresolved(plan + " ignored: ")
			u.write(plan, move("pay", "0", "[3,2]"))
			u.expectServed("pay-0", 3, 2)
			u.expectUnresolved()
		})
	}
}

func TestEditOfAStartedRequestIsIgnoredAloud(t *testing.T) {
	u := newUser(t, 1, controller.Options{Version: kafka.V3_9IV0})
	u.write(plan, move("pay", "0", "[1,4]"))
	u.answers()
	u.write(plan, move("pay", "0", "[1,3]"))
	u.expect("edit of " + plan + " ignored: its reassignments have already started. Remedy: delete the znode and create it again")
	u.remove(plan)
	u.expect("deletion of "+plan+" accepted, although it does not stop the reassignment of pay-0", "edit of "+plan+" is no longer ignored")
	u.write(plan, move("pay", "0", "[1,3]"))
	u.expectServed("pay-0", 1, 3)
	u.expectUnresolved()
}

func TestPartitionThatNeverHadALeaderIsCorrected(t *testing.T) {
	onEachVersion(t, func(u *user) {
		u.write(clicks, `{"version":1,"partitions":{"0":[7,8],"1":[]}}`)
		u.write(clicks, `{"version":1,"partitions":{"0":[9],"1":[]}}`)
		u.expectUnresolved("creation of clicks-0, clicks-1 waits: broker 9 is not registered")
		u.answers()
		u.write(clicks, `{"version":1,"partitions":{"0":[1,3],"1":[2]}}`)
		u.expect("creation of clicks-0, clicks-1 no longer waits")
		u.expectServed("clicks-0", 1, 3)
		u.expectServed("clicks-1", 2)
		u.write(zkpaths.DeleteTopicPath("clicks"), "")
		if bad := append(u.w.Final(), u.w.Violations()...); bad != nil || u.exists(clicks) {
			u.fail("the topic is not deleted: %v", bad)
		}
	})
}

// In each case brokers have, or may have, records of pay-0 or clicks-0, so no other broker may lead it.
func TestNoCorrectionWhereRecordsAreAtRisk(t *testing.T) {
	const unknownPast = " ignored: this controller cannot rule out that brokers have records"
	pay0 := kafka.TopicPartition{Topic: "pay"}
	stopReplicas := func(u *user) {
		u.w.Kill(1)
		u.w.Kill(2)
		u.settle()
	}
	for name, tc := range map[string]struct {
		prepare     func(u *user)
		topic, want string
	}{
		"it has a leader":       {func(*user) {}, "pay", " ignored: pay-0 has had a leader"},
		"its replicas are down": {stopReplicas, "pay", " ignored: pay-0 has had a leader"},
		"its state was deleted": {func(u *user) {
			stopReplicas(u)
			u.remove(zkpaths.PartitionPath(pay0))
		}, "pay", " ignored: pay-0 has had a leader"},
		"its state was deleted under another controller": {func(u *user) {
			stopReplicas(u)
			u.remove(zkpaths.PartitionPath(pay0))
			u.failover()
		}, "pay", unknownPast},
		"its topic was removed by hand and restored": {func(u *user) {
			stopReplicas(u)
			u.remove(zkpaths.TopicPath("pay"))
			u.write(zkpaths.TopicPath("pay"), `{"version":1,"partitions":{"0":[1,2],"1":[2,3]}}`)
		}, "pay", unknownPast},
		"its state was deleted while its topic was unreadable": {func(u *user) {
			stopReplicas(u)
			u.remove(zkpaths.PartitionPath(pay0))
			u.write(zkpaths.TopicPath("pay"), "{")
			u.failover()
			u.write(zkpaths.TopicPath("pay"), `{"version":1,"partitions":{"0":[1,2],"1":[2,3]}}`)
		}, "pay", unknownPast},
		"its state was restored after its topic": {func(u *user) {
			u.write(clicks, `{"version":1,"partitions":{"0":[7,8],"1":[2,3]}}`)
			u.write(clicks+"/partitions/0", "")
			u.write(clicks+"/partitions/0/state", `{"version":1,"leader":7,"leader_epoch":4,"controller_epoch":1,"isr":[7]}`)
		}, "clicks", unknownPast},
		"it got its leader just before the correction": {func(u *user) {
			u.write(clicks, `{"version":1,"partitions":{"0":[7,8],"1":[2,3]}}`)
			u.must(u.w.Start(7, nil))
		}, "clicks", " ignored: clicks-0 has had a leader"},
	} {
		t.Run(name, func(t *testing.T) {
			u := newUser(t, 1, controller.Options{Version: kafka.V2_7IV0})
			tc.prepare(u)
			u.write(zkpaths.TopicPath(tc.topic), `{"version":1,"partitions":{"0":[3],"1":[2,3]}}`)
			u.answers()
			if u.w.Brokers[3].Hosted[kafka.TopicPartition{Topic: tc.topic}] != nil {
				u.fail("broker 3 was given the partition")
			}
			if want := "new replicas of " + tc.topic + "-0" + tc.want; !strings.Contains(strings.Join(u.story, "\n"), want) {
				u.fail("the timeline lacks %q", want)
			}
		})
	}
}

func TestIgnoredEditLastsUntilItIsUndone(t *testing.T) {
	u := newUser(t, 1, controller.Options{Version: kafka.V2_7IV0})
	u.write(zkpaths.TopicPath("pay"), onBrokers("[3]"))
	u.expectUnresolved("new replicas of pay-0 ignored", "removal of pay-1 ignored")
	u.write(zkpaths.TopicPath("pay"), `{"version":1,"partitions":{"0":[1,2],"1":[2,3]}}`)
	u.expectUnresolved()
}

func TestOverwrittenEditIsTold(t *testing.T) {
	u := newUser(t, 1, controller.Options{Version: kafka.V2_7IV0})
	u.put(plan, move("pay", "0", "[3,2]"))
	u.write(zkpaths.TopicPath("pay"), `{"version":1,"partitions":{"0":[1,2],"1":[1]}}`)
	u.expect("edit of pay-1 refused: the controller had a change of its own")
}

func TestRemovedMarkerIsTold(t *testing.T) {
	u := newUser(t, 1, controller.Options{Version: kafka.V3_9IV0, DeleteTopics: true})
	u.write(clicks, onBrokers("[7,8]"))
	u.write(zkpaths.DeleteTopicPath("clicks"), "")
	const waits = "deletion of clicks waits: brokers 7 and 8 are not registered. Remedy: start brokers 7 and 8; or delete " + clicks
	u.expectUnresolved(waits)
	u.remove(zkpaths.DeleteTopicPath("clicks"))
	u.expectUnresolved(waits, "removal of /admin/delete_topics/clicks ignored")
	u.remove(clicks)
	u.expectUnresolved()
}

func TestRepeatedReplicaIsOneMemberOfTheISR(t *testing.T) {
	tp := kafka.TopicPartition{Topic: "clicks"}
	expectISR := func(u *user, want ...kafka.BrokerID) {
		u.t.Helper()
		if l, _ := u.w.Leadership(tp); l.Leader != 2 || !slices.Equal(l.ISR, want) {
			u.fail("the state is %+v, want leader 2 and the ISR %v", l, want)
		}
	}
	onEachVersion(t, func(u *user) {
		u.write(clicks, onBrokers("[2,2]"))
		expectISR(u, 2)
		u.write(plan, move("clicks", "0", "[2,3]"))
		u.expectServed("clicks-0", 2, 3)
		expectISR(u, 2, 3)
	})
}

func TestReplacedMoveToAMistypedBrokerDoesNotCallItDown(t *testing.T) {
	u := newUser(t, 1, controller.Options{Version: kafka.V3_9IV0})
	u.write(plan, move("pay", "0", "[1,33]"))
	u.remove(plan)
	u.write(plan, move("pay", "0", "[1,3]"))
	u.expectServed("pay-0", 1, 3)
	logged := slicesx.Filter(u.w.Notes, func(n sim.Note) bool { _, ok := n.(sim.Logged); return ok })
	if got := fmt.Sprint(logged); strings.Contains(got, "has been down") || !strings.Contains(got, "if it has never run") {
		u.fail("the log has %s", got)
	}
}
