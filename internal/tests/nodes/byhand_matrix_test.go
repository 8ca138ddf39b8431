package nodes

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/rules/role"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// byHandStepLimit is how long the controller may take to react to one step of somebody who plays the brokers.
const byHandStepLimit = 2 * time.Second

// A handPlay is one way to play brokers by hand.
type handPlay struct {
	version                                                          int
	ephemeral, runIsFirst, listener, silent, oldTimestamp, clusterID bool
}

// Kafka's controller takes any valid registration for a live broker.
func TestEveryRegistrationByHandWorks(t *testing.T) {
	t.Parallel()
	const versions, switches = 5, 6
	for n := 0; n < versions<<switches; n += sampling.Every(7) {
		on := func(bit int) bool { return n>>bit&1 == 1 }
		play := handPlay{version: n>>switches + 1,
			ephemeral: on(0), runIsFirst: on(1), listener: on(2), silent: on(3), oldTimestamp: on(4), clusterID: on(5)}
		t.Run(fmt.Sprintf("%+v", play), func(t *testing.T) { withRunRig(t, play.run) })
	}
}

func (h handPlay) registration(id kafka.BrokerID) string {
	fields := fmt.Sprintf(`"version":%d,"host":"127.0.0.1","port":%d`, h.version, id)
	switch {
	case h.version >= 4: // with a second listener, which the controller lacks
		fields += fmt.Sprintf(`,"endpoints":["PLAINTEXT://127.0.0.1:%d","OUTSIDE://127.0.0.1:1%[1]d"]`, id) +
			`,"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT","OUTSIDE":"PLAINTEXT"}`
	case h.version >= 2:
		fields += fmt.Sprintf(`,"endpoints":["PLAINTEXT://127.0.0.1:%d"]`, id)
	}
	if h.oldTimestamp {
		fields += fmt.Sprintf(`,"timestamp":"%d"`, time.Now().AddDate(-2, 0, 0).UnixMilli())
	}
	return "{" + fields + "}"
}

func (h handPlay) register(r runRig, id kafka.BrokerID) (die func()) {
	if h.silent {
		r.listenSilently(int32(id))
	}
	path := zkpaths.BrokerPath(id)
	if h.ephemeral {
		return r.ephemeral(path, []byte(h.registration(id)))
	}
	r.write(zkpaths.Create, path, h.registration(id))
	return func() { r.write(zkpaths.Delete, path, "") }
}

func (h handPlay) startController(r runRig) runningController {
	if h.listener {
		return r.startController(900, guarding)
	}
	return r.startController(900, guarding, hidden)
}

// run follows the walk-through of docs/znodes.md. Then it removes the leader, restarts the controller, and deletes the topic.
func (h handPlay) run(r runRig) {
	began := time.Now()
	step := func(what string, done func() bool) {
		r.Helper()
		for synctest.Wait(); !done(); synctest.Wait() {
			if time.Since(began) >= byHandStepLimit {
				r.Fatalf("after %v, this is not true: %s; the log: %q", byHandStepLimit, what, r.lines())
			}
			time.Sleep(100 * time.Millisecond)
		}
		began = time.Now()
	}
	state := func() kafka.Leadership {
		return must(zkpaths.DecodePartitionState(kafka.TopicPartition{Topic: "t"}, r.node(stateOfT).Data, 0))
	}
	isGone := func(path string) func() bool { return func() bool { return r.node(path).Code == zkpaths.NoNode } }
	reassign := func(replicas string) {
		r.write(zkpaths.Create, zkpaths.ReassignPartitions, `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":`+replicas+`}]}`)
	}

	if h.clusterID {
		r.ensureClusterID()
	}
	var c runningController
	if h.runIsFirst {
		c = h.startController(r)
	}
	r.ensureBrokerIDs()
	die := h.register(r, 1)
	h.register(r, 2)
	h.register(r, 3)
	if !h.runIsFirst {
		c = h.startController(r)
	}
	step("the controller is elected", func() bool { return r.holder() == 900 })

	r.write(zkpaths.Create, zkpaths.TopicPath("t"), onBrokers1And2)
	step("broker 1 leads", func() bool { return r.isLed("t") && r.leaderOfT() == 1 })
	die()
	step("broker 2 takes over", func() bool { return r.leaderOfT() == 2 })
	reassign("[2,3]")
	step("the reassignment begins", func() bool { return state().LeaderEpoch == 2 })
	r.write(zkpaths.Set, stateOfT, `{"version":1,"leader":2,"leader_epoch":2,"controller_epoch":1,"isr":[2,3]}`)
	r.write(zkpaths.CreateSequential, zkpaths.ISRNotifications+"/isr_change_", `{"version":1,"partitions":[{"topic":"t","partition":0}]}`)
	step("the reassignment ends", isGone(zkpaths.ReassignPartitions))

	reassign("[3]")
	step("the leader is removed", isGone(zkpaths.ReassignPartitions))
	r.wantLeaderAtOnce("after the leader's removal", 3)
	time.Sleep(2 * role.SilenceLimit)
	r.wantHolder(900, "1")

	c.stop()
	began = time.Now()
	h.startController(r)
	step("the restarted controller is elected", func() bool { return r.holder() == 900 })
	r.write(zkpaths.Create, zkpaths.DeleteTopicPath("t"), "")
	step("the deletion takes the replica offline", func() bool { return r.leaderOfT() == kafka.NoLeader })

	time.Sleep(2 * role.SilenceLimit)
	r.wantHolder(900, "2")
	if isGone(zkpaths.TopicPath("t"))() || isGone(zkpaths.DeleteTopicPath("t"))() {
		r.Error("the deletion has ended, although no broker has confirmed it")
	}
}
