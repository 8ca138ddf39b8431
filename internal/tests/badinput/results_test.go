package badinput

import (
	"math"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// expectNeedless demands that the default timeline has gained no problem, and nothing to do for just these reasons.
func (u *user) expectNeedless(want ...string) {
	u.t.Helper()
	kept, _ := u.ring.After(u.read, math.MaxInt)
	var listed timeline.Selection
	for _, k := range kept {
		listed.Add(k.Event())
	}
	var table strings.Builder
	u.must(new(timeline.Table).Print(&table, listed.Take()))
	got := strings.Split(strings.Join(strings.Fields(table.String()), " "), "nothing to do: ")[1:]
	u.compare("there was nothing to do, because", got, want)
	u.expect()
}

func eachFlow(t *testing.T, f func(u *user)) {
	for _, version := range []kafka.ProtocolVersion{kafka.V2_3IV0, kafka.V2_6IV0, kafka.V3_9IV0} {
		t.Run(version.String(), func(t *testing.T) { f(newUser(t, 1, controller.Options{Version: version, DeleteTopics: true})) })
	}
}

func electionOf(topic, partition string) string {
	return `{"version":1,"partitions":[{"topic":"` + topic + `","partition":` + partition + `}]}`
}

func payPlan(partition, replicas string) string {
	return `{"version":1,"partitions":[{"topic":"pay","partition":` + partition + `,"replicas":` + replicas + `}]}`
}

func TestTheControllersOwnWritesAddNoLines(t *testing.T) {
	eachFlow(t, func(u *user) {
		u.write(zkpaths.TopicPath("new"), `{"version":1,"partitions":{"0":[1,2]}}`)
		u.write(zkpaths.ReassignPartitions, payPlan("0", "[3,2]"))
		u.write(zkpaths.DeleteTopicPath("new"), "")
		u.failover()
		u.expectNeedless()
	})
}

func TestANeedlessWriteIsAnsweredOnce(t *testing.T) {
	eachFlow(t, func(u *user) {
		u.write(zkpaths.PreferredElection, electionOf("pay", "0"))
		u.expectNeedless("broker 1, the preferred replica, already leads pay-0")
		u.write(zkpaths.PreferredElection, `{"version":1,"partitions":[]}`)
		u.expectNeedless("the request lists no partitions")
		u.write(zkpaths.ConfigChangePrefix+"0000000007", `{"version":2,"entity_path":"topics/pay"}`)
		u.expectNeedless("the brokers apply this change")
		u.write(zkpaths.LogDirNotifications+"/log_dir_event_0000000007", `{"version":1,"broker":9,"event":1}`)
		u.expectNeedless("no broker that the notification names has a replica")
		u.rewrite(zkpaths.TopicPath("pay"))
		u.expectNeedless("the topic has no new partition")
		u.rewrite(zkpaths.BrokerPath(1))
		u.expectNeedless("the broker has the same endpoints")
	})
}

func TestARepeatedMistakeIsAnsweredAgain(t *testing.T) {
	eachFlow(t, func(u *user) {
		for _, path := range []string{zkpaths.ReassignPartitions, zkpaths.TopicPath("pay")} {
			u.write(path, "nonsense")
			u.expect(path + " ignored")
			u.rewrite(path)
			u.expectNeedless("the znode still cannot be used")
		}
	})
}

func TestAProbeOfATakeoverIsNoMistake(t *testing.T) {
	eachFlow(t, func(u *user) {
		u.write(zkpaths.ISRNotificationPrefix+"0000000007", string(zkpaths.EncodeISRNotification(nil)))
		u.expectNeedless("the notification lists no partitions")
	})
}

func TestAnElectionOfWhatDoesNotExist(t *testing.T) {
	eachFlow(t, func(u *user) {
		u.write(zkpaths.PreferredElection, electionOf("ordres", "0"))
		u.expect("preferred election of ordres-0 refused: there is no such topic. " +
			"Remedy: the znode is removed; ask again with the right name; the nearest topic is orders")
		u.write(zkpaths.PreferredElection, electionOf("orders", "7"))
		u.expect("preferred election of orders-7 refused: there is no such partition. Remedy: the znode is removed; ask again with the right number")
	})
}

func TestRemovingATopicsZnodesLeavesItsRecords(t *testing.T) {
	eachFlow(t, func(u *user) {
		u.remove(zkpaths.TopicPath("orders"))
		u.expect("removal of /brokers/topics/orders accepted, although the brokers keep the records. Remedy: use /admin/delete_topics")

		// The remedy works.
		u.write(zkpaths.TopicPath("orders"), `{"version":1,"partitions":{"0":[3,1]}}`)
		u.expect("topic orders accepted, although the brokers still have the records of the removed topic")
		u.write(zkpaths.DeleteTopicPath("orders"), "")
		u.expect()
		for id, b := range u.w.Brokers {
			if b.Hosted[kafka.TopicPartition{Topic: "orders"}] != nil {
				u.fail("broker %d still has orders-0", id)
			}
		}
	})
}

func TestADeletionSaysThatItAbandonsAReassignment(t *testing.T) {
	eachFlow(t, func(u *user) {
		u.w.Lagging[3] = true
		u.write(zkpaths.ReassignPartitions, payPlan("0", "[3,2]"))
		u.expect()
		u.write(zkpaths.DeleteTopicPath("pay"), "")
		u.expect("deletion of pay accepted, although the reassignment of pay-0 is abandoned")
	})
}

func TestANumberInQuotes(t *testing.T) {
	eachFlow(t, func(u *user) {
		for _, plan := range []string{payPlan(`"0"`, "[3,2]"), payPlan("0", `["3","2"]`)} {
			u.write(zkpaths.ReassignPartitions, plan)
			if got := u.answers(); len(got) != 1 || !strings.HasPrefix(got[0].Remedy, "write the number without quotes") {
				u.fail("the answer is %+v", got)
			}
		}
	})
}
