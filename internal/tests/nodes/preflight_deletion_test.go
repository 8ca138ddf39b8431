package nodes

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/node/controllernode"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const deletionKey = "delete.topic.enable"

func (r runRig) markNewTopic(assignment string) {
	r.write(zkpaths.Create, zkpaths.TopicPath("t"), assignment)
	r.write(zkpaths.Create, zkpaths.DeleteTopicPath("t"), "")
}

// wantTopicLater checks what is left of the topic t and of its marker once the controller has heard the brokers.
func (r runRig) wantTopicLater(when string, topic, marker bool) {
	r.Helper()
	time.Sleep(3 * probeInterval)
	exists := func(path string) bool { return r.node(path).Code == zkpaths.OK }
	if gotTopic, gotMarker := exists(zkpaths.TopicPath("t")), exists(zkpaths.DeleteTopicPath("t")); gotTopic != topic || gotMarker != marker {
		r.Fatalf("%s, the topic exists: %t; its marker exists: %t; the log: %q", when, gotTopic, gotMarker, r.lines())
	}
}

func TestMarkerWaitsWhileBrokersDenyTheirSettings(t *testing.T) {
	withDenyingBroker(t, func(r runRig, _ *firewall, as func(string) func(*controllernode.ControllerOptions)) {
		r.write(zkpaths.Create, "/kafka-acl/Cluster/kafka-cluster",
			`{"version":1,"acls":[{"principal":"User:CN=modest","permissionType":"Allow","operation":"ClusterAction","host":"*"}]}`)
		r.write(zkpaths.CreateSequential, zkpaths.ACLChanges+"/acl_changes_", "Cluster:kafka-cluster")
		c := r.startController(900, as("modest"))
		r.untilReady(c, 1)
		r.markNewTopic(onBroker1)
		r.wantTopicLater("without the setting", true, true)
		r.untilLogged("deletions wait", deletionKey)

		c.stop()
		r.startController(901, as("modest"), func(o *controllernode.ControllerOptions) { o.Settings = brokerport.Settings{deletionKey: "true"} })
		r.wantTopicLater("with the setting", false, false)
	})
}

// withMuteBroker has an active controller whose only broker is too old to report its settings.
func withMuteBroker(t *testing.T, test func(r runRig, c runningController, stopBroker func())) {
	withRunRig(t, func(r runRig) {
		stop := r.startBroker(1, "0.10.2", noCandidate)
		c := r.startController(900, givenVersion(kafka.V0_10_2IV0))
		r.untilReady(c, 1)
		test(r, c, stop)
	})
}

func TestHoldOfDeletionsOutlastsTheBrokers(t *testing.T) {
	for enabled, stays := range map[string]bool{"true": false, "false": true} {
		withMuteBroker(t, func(r runRig, _ runningController, stopBroker func()) {
			r.markNewTopic(onBroker1)
			r.wantTopicLater("while the broker runs", true, true)
			stopBroker()
			r.wantTopicLater("without a registration", true, true)
			r.registerAt(4, kafka.Endpoint{Listener: "PLAINTEXT", Host: "127.0.0.1", Port: 1})
			r.wantTopicLater("with only a persistent registration", true, true)
			r.startBroker(1, "3.9", brokerport.Settings{deletionKey: enabled})
			r.wantTopicLater("after the answer "+enabled, stays, false)
		})
	}
}

func TestDeleteTopicsWaitsForTheSettingToo(t *testing.T) {
	withMuteBroker(t, func(r runRig, c runningController, _ func()) {
		r.write(zkpaths.Create, zkpaths.TopicPath("t"), onBroker1)
		r.until("t has a leader", func() bool { return r.isLed("t") })
		if code := r.deleteTopic(c, "t"); code != kafka.RequestTimedOut {
			t.Errorf("DeleteTopics: %v", code)
		}
		r.wantTopicLater("after the request", true, true)
		r.untilLogged("deletions wait", deletionKey)
	})
}

func TestRegistrationsByHandHoldNoDeletion(t *testing.T) {
	withRunRig(t, func(r runRig) {
		r.registerAt(4, kafka.Endpoint{Listener: "PLAINTEXT", Host: "127.0.0.1", Port: 1})
		r.untilReady(r.startController(900), 1)
		r.write(zkpaths.Create, zkpaths.DeleteTopicPath("t"), "") // no broker has to confirm the deletion of a missing topic
		r.wantTopicLater("without a process", false, false)
	})
}

func TestBrokerAfterARegistrationByHandHoldsDeletions(t *testing.T) {
	withRunRig(t, func(r runRig) {
		r.registerAt(4, kafka.Endpoint{Listener: "PLAINTEXT", Host: "127.0.0.1", Port: 1})
		c := r.startController(900, givenVersion(kafka.V0_10_2IV0))
		r.untilReady(c, 1)
		r.startBroker(8, "0.10.2", noCandidate) // too old to describe its settings
		r.untilReady(c, 2)
		r.markNewTopic(`{"version":1,"partitions":{"0":[8]}}`)
		r.wantTopicLater("while the broker runs", true, true)
	})
}

// A plan waits for the brokers' first answer if that may allow an unclean election. These brokers will give none.
func TestHoldOfDeletionsHoldsNoReassignment(t *testing.T) {
	withMuteBroker(t, func(r runRig, c runningController, _ func()) {
		r.startBroker(2, "0.10.2", noCandidate)
		stop := r.startBroker(3, "0.10.2", noCandidate)
		r.untilReady(c, 3)
		r.write(zkpaths.Create, zkpaths.TopicPath("offline"), `{"version":1,"partitions":{"0":[3]}}`)
		r.write(zkpaths.Create, zkpaths.TopicPath("t"), onBroker1)
		r.until("t has a leader", func() bool { return r.isLed("t") })
		stop()
		r.untilReady(c, 2)
		r.write(zkpaths.Create, zkpaths.ReassignPartitions, `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[2]}]}`)
		r.until("broker 2 leads t", func() bool { return r.leaderOfT() == 2 })
	})
}

// withStoppedObjector has an active controller, and the topic t on broker 1. Only broker 2 forbids deletions, and has stopped.
func withStoppedObjector(t *testing.T, test func(r runRig, c runningController)) {
	withRunRig(t, func(r runRig) {
		r.startBroker(1, "3.9", brokerport.Settings{deletionKey: "true"})
		stop := r.startBroker(2, "3.9", brokerport.Settings{deletionKey: "false"})
		c := r.startController(900)
		r.untilReady(c, 2)
		r.untilLogged("adopting false from broker 2")
		stop()
		r.untilReady(c, 1)
		time.Sleep(3 * probeInterval)
		r.markNewTopic(onBroker1)
		r.wantTopicLater("while broker 2 is down", true, false)
		test(r, c)
	})
}

func TestRefusedDeletionNamesTheStoppedBroker(t *testing.T) {
	withStoppedObjector(t, func(r runRig, c runningController) {
		const why = "delete.topic.enable is false on broker 2"
		r.loggedOnce("deletion refused", why)
		resp := must(r.send(c, &kmsg.DeleteTopicsRequest{Version: 5, TimeoutMillis: 60_000, TopicNames: []string{"t"}}))
		row := resp.(*kmsg.DeleteTopicsResponse).Topics[0]
		if kafka.ErrorCode(row.ErrorCode) != kafka.TopicDeletionDisabled || !strings.Contains(*row.ErrorMessage, why) {
			t.Errorf("DeleteTopics: %v, %s", kafka.ErrorCode(row.ErrorCode), *row.ErrorMessage)
		}
	})
}

func TestStoppedBrokerDoesNotForbidDeletionsForGood(t *testing.T) {
	for name, release := range map[string]func(runRig, runningController){
		"it reports true": func(r runRig, _ runningController) { r.startBroker(2, "3.9", brokerport.Settings{deletionKey: "true"}) },
		"the term ends":   func(r runRig, _ runningController) { r.write(zkpaths.Delete, zkpaths.Controller, "") },
		"run is replaced": func(r runRig, _ runningController) {
			r.startController(901, takingOver)
			r.untilHolder(901)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withStoppedObjector(t, func(r runRig, c runningController) {
				release(r, c)
				time.Sleep(3 * probeInterval)
				r.write(zkpaths.Create, zkpaths.DeleteTopicPath("t"), "")
				r.wantTopicLater("afterwards", false, false)
			})
		})
	}
}

func TestGivenKeyOverridesAStoppedBroker(t *testing.T) {
	withRunRig(t, func(r runRig) {
		r.startBroker(1, "3.9", brokerport.Settings{deletionKey: "true"})
		stop := r.startBroker(2, "3.9", brokerport.Settings{deletionKey: "false"})
		c := r.startController(900, func(o *controllernode.ControllerOptions) { o.Settings = brokerport.Settings{deletionKey: "true"} })
		r.untilReady(c, 2)
		r.untilLogged(deletionKey + " is true here")
		stop()
		r.untilReady(c, 1)
		r.markNewTopic(onBroker1)
		r.wantTopicLater("with the key", false, false)
	})
}

// If the standby still counted the retired broker, it would remove the marker of a half-deleted topic.
func TestStandbyForgetsARetiredBroker(t *testing.T) {
	withRunRig(t, func(r runRig) {
		start := func(id kafka.BrokerID, deletes string) (stop func()) {
			return r.startBroker(id, "3.9", brokerport.Settings{deletionKey: deletes, configkeys.NoCandidate: "true"})
		}
		start(1, "true")
		retire, stopReplica := start(2, "false"), start(3, "true")
		old := r.startController(900)
		r.untilReady(old, 3)
		r.startController(902)
		time.Sleep(3 * probeInterval)
		retire()
		r.untilReady(old, 2)
		active := r.startController(901, takingOver)
		r.untilHolder(901)
		old.stop()

		r.write(zkpaths.Create, zkpaths.TopicPath("t"), `{"version":1,"partitions":{"0":[1,3]}}`)
		r.until("t has a leader", func() bool { return r.isLed("t") })
		stopReplica()
		r.untilReady(active, 1)
		r.write(zkpaths.Create, zkpaths.DeleteTopicPath("t"), "")
		r.wantTopicLater("while broker 3 is down", true, true)
		active.stop()
		r.untilHolder(902)
		r.wantTopicLater("under the former standby", true, true)
		start(3, "true")
		r.wantTopicLater("once broker 3 is back", false, false)
	})
}
