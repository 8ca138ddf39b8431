package nodes

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	franz "github.com/twmb/franz-go/pkg/sasl"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/pending"
	"github.com/zkcontroller/zkcontroller/internal/node/controllernode"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/internal/node/nodesecurity"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const onBroker1 = `{"version":1,"partitions":{"0":[1]}}`

func TestControllerThatNoBrokerLetsInStaysOnStandby(t *testing.T) {
	withRunRig(t, func(r runRig) {
		r.broker(1, r.settings("node", nil))
		r.until("the broker is registered", func() bool { return r.node(zkpaths.BrokerPath(1)).Data != nil })
		secured := func(keys map[string]string) func(*controllernode.ControllerOptions) {
			return func(o *controllernode.ControllerOptions) {
				o.Security = r.settings("node", keys)
				o.Listeners[0].Name, o.Listeners[0].Advertise[0].Listener = "INTERNAL", "INTERNAL"
			}
		}
		active := r.startController(901, secured(nil))
		r.untilReady(active, 1)
		other := certtest.NewAuthority(r.T)
		stranger := secured(map[string]string{"ssl.truststore.location": other.TrustStore(r, certtest.PEM),
			"ssl.keystore.location": other.Issue(r, "node").KeyStore(r, certtest.PEM)})
		r.startController(900, stranger, takingOver)
		r.startController(902, stranger)
		time.Sleep(4 * probeInterval)
		if id := r.holder(); id != 901 {
			t.Errorf("controller %d has taken over", id)
		}
		active.stop()
		time.Sleep(4 * probeInterval)
		if id := r.holder(); id != kafka.NoController {
			t.Errorf("controller %d has stepped in", id)
		}
	})
}

func TestNoTakeOverWithoutAConnectionToABroker(t *testing.T) {
	withRunRig(t, func(r runRig) {
		r.registerAt(5, kafka.Endpoint{Listener: "PLAINTEXT", Host: "127.0.0.1", Port: 1})
		r.startController(901)
		r.untilHolder(901)
		r.startController(900, takingOver)
		time.Sleep(time.Minute) // dead brokers would be gone by then
		r.untilHolder(901)
		r.loggedOnce("staying on standby", "cannot connect to any broker")
		r.loggedOnce("not taking over", "restart with --take-over")
	})
}

func TestTakeOverByTheSameID(t *testing.T) {
	withRunRig(t, func(r runRig) {
		r.startBroker(1, "3.9", nil)
		old := r.startController(900)
		r.untilReady(old, 1)
		time.Sleep(time.Second)
		r.untilReady(r.startController(900, takingOver), 1)
		if old.Node.InCharge() {
			t.Error("both are active")
		}
	})
}

func TestMarkersWaitForTheFirstBrokersSettings(t *testing.T) {
	for enabled, stays := range map[string]bool{"true": false, "false": true} {
		withRunRig(t, func(r runRig) {
			r.write(zkpaths.Create, zkpaths.TopicPath("t"), onBroker1)
			r.write(zkpaths.Create, zkpaths.DeleteTopicPath("t"), "")
			r.untilReady(r.startController(900, givenVersion(kafka.V3_9IV0)), 0)
			r.startBroker(1, "3.9", brokerport.Settings{"delete.topic.enable": enabled})
			time.Sleep(4 * probeInterval)
			topic, marker := r.node(zkpaths.TopicPath("t")), r.node(zkpaths.DeleteTopicPath("t"))
			if (topic.Data != nil) != stays || marker.Stat.Czxid != 0 {
				t.Errorf("delete.topic.enable=%s: the topic is %q, the marker %+v", enabled, topic.Data, marker.Stat)
			}
		})
	}
}

func TestReplicasAssignedToTheControllerBetweenTerms(t *testing.T) {
	withRunRig(t, func(r runRig) {
		r.startBroker(1, "2.6", nil)
		r.write(zkpaths.Create, zkpaths.TopicPath("t"), `{"version":1,"partitions":{"0":[900]}}`)
		r.untilReady(r.startController(900, registering), 1)
		if state := r.node(zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: "t"})).Data; !strings.Contains(string(state), `"leader":1,`) {
			t.Errorf("the state is %q", state)
		}
	})
}

func TestHiddenControllerKeepsBrokersThatAreNoCandidates(t *testing.T) {
	withRunRig(t, func(r runRig) {
		r.startBroker(1, "3.9", brokerport.Settings{configkeys.NoCandidate: ""})
		r.untilReady(r.startController(900, hidden), 1)
		r.loggedOnce("no ISR could shrink or grow")
	})
}

// gssapi is a mechanism that never gets a ticket.
type gssapi struct{}

func (gssapi) Name() string { return sasl.GSSAPI }

func (gssapi) Authenticate(context.Context, string) (franz.Session, []byte, error) {
	return nil, nil, sasl.ErrNoTicketYet
}

func TestNoListenerIsAdvisedWithKerberos(t *testing.T) {
	withRunRig(t, func(r runRig) {
		r.startBroker(1, "3.9", nil)
		r.startController(900, hidden, func(o *controllernode.ControllerOptions) {
			o.Security = must(nodesecurity.Load(nodesecurity.Source{ControllerOnly: true,
				Keys: map[string]string{"security.inter.broker.protocol": "SASL_PLAINTEXT", sasl.ServiceNameKey: "kafka",
					"listener.name.sasl_plaintext.gssapi.sasl.jaas.config": "com.sun.security.auth.module.Krb5LoginModule required;"},
				Kerberos: func(map[string]string, string) (*sasl.Login, error) { return sasl.NewLogin(gssapi{}, "kafka@R"), nil }}))
		})
		time.Sleep(4 * probeInterval)
		r.loggedOnce("staying on standby", "no ISR could shrink or grow", "cannot accept Kerberos")
	})
}

// slowConn delays what is written to it while slow is set.
type slowConn struct {
	net.Conn
	slow *atomic.Bool
}

func (c slowConn) Write(b []byte) (int, error) {
	if c.slow.Load() {
		time.Sleep(50 * time.Millisecond)
	}
	return c.Conn.Write(b)
}

func TestCleanStopDeliversTheLastRequests(t *testing.T) {
	cleanStopDuringAMove(t, func(r runRig) bool { return r.node(zkpaths.ReassignPartitions).Code == zkpaths.NoNode })
}

func TestCleanStopWaitsForTheOldLeader(t *testing.T) {
	cleanStopDuringAMove(t, func(r runRig) bool {
		tp := kafka.TopicPartition{Topic: "t"}
		return must(zkpaths.DecodePartitionState(tp, r.node(zkpaths.PartitionStatePath(tp)).Data, 0)).Leader == 2
	})
}

// cleanStopDuringAMove stops the controller as soon as a move has got so far, and expects nothing to be left of it.
func cleanStopDuringAMove(t *testing.T, soFar func(runRig) bool) {
	withRunRig(t, func(r runRig) {
		r.startBroker(1, "3.9", nil)
		r.startBroker(2, "3.9", nil)
		var slow atomic.Bool
		c := r.startController(900, func(o *controllernode.ControllerOptions) {
			o.Network.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := r.net.Dial(ctx, network, address)
				return slowConn{conn, &slow}, err
			}
		})
		r.untilReady(c, 2)
		r.write(zkpaths.Create, zkpaths.TopicPath("t"), `{"version":1,"partitions":{"0":[1,2]}}`)
		time.Sleep(time.Second)
		slow.Store(true)
		r.write(zkpaths.Create, zkpaths.ReassignPartitions, `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[2]}]}`)
		for end := time.Now().Add(5 * time.Second); !soFar(r) && time.Now().Before(end); {
			time.Sleep(time.Millisecond)
		}
		c.stop()
		if r.node(pending.DeletionNotes).Code != zkpaths.NoNode {
			t.Error("the note of the deletion is left")
		}
		old := must(zkpaths.DecodeBroker(1, r.node(zkpaths.BrokerPath(1)).Data))
		dirs := must(r.request(nodenet.Address(old.Endpoints[0]), nil, &kmsg.DescribeLogDirsRequest{})).(*kmsg.DescribeLogDirsResponse).Dirs
		if len(dirs) != 1 || len(dirs[0].Topics) > 0 {
			t.Errorf("broker 1 has %+v", dirs)
		}
	})
}

// The successor repeats every other request, so waiting for those would only prolong the time without a controller.
func TestCleanStopWaitsOnlyForDeletions(t *testing.T) {
	withRunRig(t, func(r runRig) {
		r.startBroker(1, "3.9", nil)
		var slow atomic.Bool
		c := r.startController(900, func(o *controllernode.ControllerOptions) {
			o.Network.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := r.net.Dial(ctx, network, address)
				return slowConn{conn, &slow}, err
			}
		})
		r.untilReady(c, 1)
		slow.Store(true)
		r.write(zkpaths.Create, zkpaths.TopicPath("t"), `{"version":1,"partitions":{"0":[1]}}`)
		time.Sleep(time.Millisecond)
		go c.stop()
		time.Sleep(time.Millisecond)
		if id := r.holder(); id != kafka.NoController {
			t.Errorf("%d still has the role", id)
		}
		time.Sleep(5 * time.Second)
	})
}
