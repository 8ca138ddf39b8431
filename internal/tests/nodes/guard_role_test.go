package nodes

import (
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/node/controllernode"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const keepsRole = "keeping the role although"

// In these tests, registrations without a process stand for brokers that load their ACLs.
func TestGuardKeepsTheRoleOnlyWhileItIsNeeded(t *testing.T) {
	t.Parallel()
	const old, none = `"leader":1,"isr":[1,2]`, `"leader":-1,"isr":[1,2]`
	for name, c := range map[string]struct {
		replicas, state string
		stateIsNewer    bool // than the registrations
		unguarded       bool
		keeps           bool
	}{
		"no leader":                    {replicas: "1,2", state: none, keeps: true},
		"the leader has returned":      {replicas: "1,2", state: old, keeps: true},
		"the leader was elected since": {replicas: "1,2", state: old, stateIsNewer: true},
		"one replica":                  {replicas: "1", state: `"leader":-1,"isr":[1]`},
		"the ISR is not registered":    {replicas: "1,3", state: `"leader":-1,"isr":[3]`},
		"without the guard":            {replicas: "1,2", state: none, unguarded: true},
	} {
		t.Run(name, func(t *testing.T) {
			withRunRig(t, func(r runRig) {
				state := `{"controller_epoch":1,"version":1,"leader_epoch":3,` + c.state + `}`
				r.write(zkpaths.Create, zkpaths.ControllerEpoch, "1")
				r.write(zkpaths.Create, zkpaths.TopicPath("t"), `{"version":2,"partitions":{"0":[`+c.replicas+`]}}`)
				r.write(zkpaths.Create, stateOfT, state)
				r.write(zkpaths.Create, zkpaths.BrokerIDs, "")
				r.deadBroker(1)
				r.deadBroker(2)
				if c.stateIsNewer {
					r.write(zkpaths.Set, stateOfT, state)
				}
				running := r.startController(900, givenVersion(kafka.V3_9IV0), func(o *controllernode.ControllerOptions) { o.GuardLostDisks = !c.unguarded })
				time.Sleep(100 * time.Second)
				if resigned := r.lines("staying on standby") != nil; resigned == c.keeps {
					r.Fatalf("it has resigned: %t; the log: %q", resigned, r.lines())
				}
				if c.keeps {
					r.wantHolder(900, "2")
					r.loggedOnce(keepsRole, "cannot connect to any broker", "broker 1 has yet to say whether it has its folder of t-0")
					r.wantWorking(running, keepsRole)
				}
			})
		})
	}
}

// stopBoth leaves t-0 without a leader, with broker 2 as the last in sync.
func (r *productionRig) stopBoth() {
	r.stop[1]()
	r.untilGone(1)
	r.wantState("broker 1 has stopped", 2, 2)
	r.stop[2]()
	r.untilGone(2)
	r.wantState("both have stopped", kafka.NoLeader, 2)
}

func TestGuardIsNoReasonToKeepTheRoleOnceALeaderIsElected(t *testing.T) {
	t.Parallel()
	withProductionRig(t, func(r *productionRig) {
		r.lead(productionSettings("kafka", true, nil), guarding)
		r.stopBoth()
		r.ports.set(controlPort, portRefuses)
		r.start(1)
		r.start(2)
		time.Sleep(2 * time.Minute)
		r.wantHolder(1000, "1")
		r.ports.set(controlPort, portOpen)
		r.until("t starts empty", func() bool { return len(r.state().ISR) == 2 })
		r.wantHolder(1000, "1")
		r.wantWorking(r.controller, "<nil>")
		r.ports.set(controlPort, portRefuses)
		r.untilLogged("staying on standby")
	})
}

// Waiting for a broker that refuses the login would keep every working controller out.
func TestRefusedLoginIsAnAnswerForTheGuard(t *testing.T) {
	t.Parallel()
	withProductionRig(t, func(r *productionRig) {
		r.lead(productionSettings("kafka", true, nil), guarding)
		r.stopBoth()
		newPassword := strings.ReplaceAll(loginAs("kafka"), `"pw"`, `"new"`)
		r.brokerKeys = map[string]string{"listener.name.control.plain.sasl.jaas.config": newPassword, "listener.name.internal.plain.sasl.jaas.config": newPassword}
		r.start(2)
		r.untilLogged("staying on standby", "refused the PLAIN login")
		r.wantNoLine(keepsRole)
	})
}

// The other reasons to leave do less harm than an empty leader.
func TestGuardKeepsTheRoleAgainstAPolicy(t *testing.T) {
	t.Parallel()
	withRunRig(t, func(r runRig) {
		c := r.loseTheLastMemberInSync()
		r.startBroker(4, "3.9", brokerport.Settings{"create.topic.policy.class.name": "Policy"})
		time.Sleep(time.Minute)
		r.wantHolder(900, "1")
		r.loggedOnce(keepsRole, "create.topic.policy.class.name", "a successor would elect an empty replica of t-0")
		r.wantWorking(c, keepsRole)
		r.startBroker(2, "3.9", noCandidate)
		r.untilLogged("staying on standby", "create.topic.policy.class.name")
	})
}

// The first answer of broker 2 ends both the broken link and the need for the guard.
func TestGuardKeepsTheRoleAfterASlowBrokerHasAnswered(t *testing.T) {
	t.Parallel()
	withLinkRig(t, "3.9", true, func(r *linkRig) {
		r.stop[1]()
		time.Sleep(time.Second)
		r.stop[2]()
		r.cut(true, link{900, 2})
		r.start(2)
		time.Sleep(90 * time.Second)
		r.loggedOnce(keepsRole, "broker 2 keeps its session")
		r.start(1)
		r.cut(false, link{900, 2})
		time.Sleep(time.Minute)
		r.wantHolder(900, "1")
	}, guarding)
}
