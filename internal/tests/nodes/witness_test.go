package nodes

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/controllernode"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/internal/tests/nodetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// witnessRig has the topic t on brokers 1 and 2. Broker 2 leads, although broker 1 is preferred.
type witnessRig struct {
	runRig
	controller runningController
	stop       [3]func()
	zkLines    [3]*zkLine    // to ZooKeeper, by broker; the controller's is the first
	delay      *atomic.Int64 // of each of the controller's requests
	zkDelay    *atomic.Int64 // the same for ZooKeeper
	wall       *firewall
}

// The sessions of the two brokers, and the tick of the rig's ZooKeeper.
const sessionOf1, sessionOf2, rigTick = 6 * time.Second, 30 * time.Second, 3 * time.Second

type delayedConn struct {
	net.Conn
	closed context.Context
	close  func()
	delay  *atomic.Int64
}

func (c delayedConn) Write(p []byte) (int, error) {
	// Timers that are due at once make the race detector crash now and then in virtual time (golang/go issue 78156).
	if delay := time.Duration(c.delay.Load()); delay > 0 {
		ctxtime.Sleep(c.closed, delay)
	}
	return c.Conn.Write(p)
}

func (c delayedConn) Close() error {
	c.close()
	return c.Conn.Close()
}

func withWitnessRig(t *testing.T, release string, test func(*witnessRig)) {
	withRunRig(t, func(base runRig) {
		r := &witnessRig{runRig: base, zkLines: [3]*zkLine{{}, {}, {}}, delay: new(atomic.Int64), zkDelay: new(atomic.Int64), wall: base.firewall(false)}
		r.ctx = r.Context() // some tests outlast the rig's limit
		r.start(2, release)
		r.controller = r.startController(1000, givenVersion(nodetest.Version(t, release)), r.wall.around, func(o *controllernode.ControllerOptions) {
			r.zkLines[0].carry(&o.ZooKeeper)
			o.Rules.AutoRebalance, o.Settings["auto.leader.rebalance.enable"] = false, "false"
			o.Network.Dial, o.ZooKeeper.Dialer = r.delayed(o.Network.Dial, r.delay), r.delayed(o.ZooKeeper.Dialer, r.zkDelay)
		})
		r.untilReady(r.controller, 1)
		r.write(zkpaths.Create, zkpaths.TopicPath("t"), `{"version":1,"partitions":{"0":[1,2]}}`)
		r.until("t has a leader", func() bool { return r.isLed("t") })
		r.start(1, release)
		r.until("broker 1 is in sync", func() bool { return len(r.state().ISR) == 2 })
		time.Sleep(10 * time.Second) // for the announcement of that
		test(r)
	})
}

func (r *witnessRig) delayed(dial func(context.Context, string, string) (net.Conn, error), delay *atomic.Int64) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		closed, cancel := context.WithCancel(r.Context())
		return delayedConn{conn, closed, cancel, delay}, nil
	}
}

func (r *witnessRig) start(id kafka.BrokerID, release string) {
	r.stop[id] = r.startBroker(id, release, noCandidate, func(o *brokernode.BrokersOptions) {
		r.zkLines[id].carry(&o.ZooKeeper)
		o.ZooKeeper.SessionTimeout = [3]time.Duration{1: sessionOf1, 2: sessionOf2}[id]
	})
}

func (r *witnessRig) state() kafka.Leadership {
	return must(zkpaths.DecodePartitionState(kafka.TopicPartition{Topic: "t"}, r.node(stateOfT).Data, 0))
}

func (r *witnessRig) wantState(when string, leader kafka.BrokerID, isr ...kafka.BrokerID) {
	r.Helper()
	synctest.Wait()
	if l := r.state(); l.Leader != leader || !slices.Equal(slices.Sorted(slices.Values(l.ISR)), isr) {
		r.Fatalf("%s: the state is %v, want leader %d and ISR %v; the log: %q", when, l, leader, isr, r.lines())
	}
}

func (r *witnessRig) untilGone(id kafka.BrokerID) {
	r.until("the session has ended", func() bool { return r.node(zkpaths.BrokerPath(id)).Data == nil })
}

func (r *witnessRig) sendInBackground(req kmsg.Request) {
	go func() {
		if _, err := r.send(r.controller, req); err != nil {
			r.Error(err)
		}
	}()
}

func (r *witnessRig) cutBrokers(down bool) {
	r.zkLines[1].cut(down)
	r.zkLines[2].cut(down)
}

// One release for each request that shows a session.
var witnessReleases = []string{"3.9", "2.4", "0.10.2"}

func TestBrokerThatReachesZooKeeperIsAWitnessAtOnce(t *testing.T) {
	t.Parallel()
	for _, release := range witnessReleases {
		t.Run(release, func(t *testing.T) {
			withWitnessRig(t, release, func(r *witnessRig) {
				r.zkLines[1].cut(true)
				r.untilGone(1)
				synctest.Wait()
				r.loggedOnce("wrote ISR", "cause:replica-offline", "isr:[2] leader:2")
				if release != "0.10.2" { // broker 1 still fetches, so such a leader may have added it again by now
					r.wantState("broker 1 is gone", 2, 2)
				}
				if waits := r.lines("no broker has shown"); len(waits) > 0 {
					r.Errorf("the controller has waited: %q", waits)
				}
			})
		})
	}
}

// The time is virtual, so it counts only round trips in series.
func TestWitnessAnswersWhileTheControllerReads(t *testing.T) {
	const roundTrip, perPacket = 50 * time.Millisecond, 15 * time.Millisecond // the first read takes several packets
	took := map[time.Duration]time.Duration{}
	for _, toBroker := range []time.Duration{0, roundTrip} {
		withWitnessRig(t, "3.9", func(r *witnessRig) {
			r.zkDelay.Store(int64(perPacket))
			r.delay.Store(int64(toBroker))
			r.write(zkpaths.Delete, zkpaths.BrokerPath(1), "")
			began := time.Now()
			for len(r.state().ISR) > 1 {
				time.Sleep(time.Millisecond)
			}
			took[toBroker] = time.Since(began)
		})
	}
	if took[roundTrip]-took[0] >= perPacket {
		t.Errorf("a failure takes %v, and %v if the witness answers at once", took[roundTrip], took[0])
	}
}

// The broker whose session ends last still answers whatever needs no ZooKeeper. Broker 1 is back first.
func TestBrokersThatLoseZooKeeperKeepTheirLeaders(t *testing.T) {
	t.Parallel()
	for _, release := range witnessReleases {
		t.Run(release, func(t *testing.T) {
			withWitnessRig(t, release, func(r *witnessRig) {
				r.cutBrokers(true)
				r.untilGone(1)
				time.Sleep(time.Second)
				r.wantState("broker 1 is gone", 2, 1, 2)
				r.wantWorking(r.controller, "waits for a broker to show")
				r.loggedOnce("a broker is gone, but leaders and ISRs stay as they are")
				r.untilGone(2)
				r.wantState("both are gone", kafka.NoLeader, 1, 2)
				r.zkLines[1].cut(false)
				time.Sleep(2 * time.Second)
				r.zkLines[2].cut(false)
				time.Sleep(2 * time.Second)
				r.wantState("both are back", 2, 1, 2)
				r.wantWorking(r.controller, "<nil>")
			})
		})
	}
}

func TestBrokerThatStaysCutOffIsNotAwaitedForLong(t *testing.T) {
	withWitnessRig(t, "3.9", func(r *witnessRig) {
		r.cutBrokers(true)
		r.untilGone(2)
		r.zkLines[1].cut(false)
		time.Sleep(7 * time.Second)
		r.wantState("only broker 1 is back", 1, 1)
	})
}

// Broker 1 returns during the wait. It may have lost its disk, so it must still leave the ISR.
func TestHungBrokerIsAWitnessByItsSession(t *testing.T) {
	t.Parallel()
	for _, reconnects := range []bool{false, true} {
		t.Run(fmt.Sprint("reconnects=", reconnects), func(t *testing.T) {
			withWitnessRig(t, "3.9", func(r *witnessRig) {
				r.delay.Store(int64(time.Hour))
				r.zkLines[1].cut(true)
				r.untilGone(1)
				if reconnects { // as after an election in ZooKeeper, which renews dead sessions
					time.Sleep(10 * time.Second)
					r.zkLines[0].cut(false)
				}
				r.zkLines[1].cut(false)
				time.Sleep(sessionOf2 + rigTick - time.Second)
				r.wantState("broker 2 may be dead", 2, 1, 2)
				before := r.state().LeaderEpoch
				time.Sleep(2 * time.Second)
				if l := r.state(); l.LeaderEpoch == before || !slices.Equal(l.ISR, []kafka.BrokerID{2}) {
					r.Errorf("broker 2 has outlasted its session timeout, but the state is %v; the log: %q", l, r.lines())
				}
			})
		})
	}
}

const moveToOne = `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1]}]}`

func TestNoOperationFavorsBrokersThatAreCutOff(t *testing.T) {
	t.Parallel()
	for name, begin := range map[string]func(*witnessRig){
		"reassignment by znode": func(r *witnessRig) { r.write(zkpaths.Create, zkpaths.ReassignPartitions, moveToOne) },
		"election by znode": func(r *witnessRig) {
			r.write(zkpaths.Create, zkpaths.PreferredElection, `{"version":1,"partitions":[{"topic":"t","partition":0}]}`)
		},
		"reassignment by request": func(r *witnessRig) {
			r.sendInBackground(&kmsg.AlterPartitionAssignmentsRequest{TimeoutMillis: 60_000, Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{
				{Topic: "t", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{1}}}}}})
		},
		"election by request": func(r *witnessRig) {
			r.sendInBackground(&kmsg.ElectLeadersRequest{Version: 1, TimeoutMillis: 60_000})
		},
	} {
		t.Run(name, func(t *testing.T) {
			withWitnessRig(t, "3.9", func(r *witnessRig) {
				r.cutBrokers(true)
				synctest.Wait()
				begin(r)
				time.Sleep(2 * time.Second)
				r.wantState("without a witness", 2, 1, 2)
				r.cutBrokers(false)
				time.Sleep(2 * time.Second)
				if l := r.state(); l.Leader != 1 {
					r.Errorf("the brokers are back, but the state is %v", l)
				}
			})
		})
	}
}

func TestSlowBrokersAreWitnessesToo(t *testing.T) {
	withWitnessRig(t, "3.9", func(r *witnessRig) {
		r.delay.Store(int64(time.Second))
		r.write(zkpaths.Create, zkpaths.ReassignPartitions, moveToOne)
		time.Sleep(3 * time.Second)
		r.wantState("after one answer", 1, 1)
	})
}

// Each question that waits for ZooKeeper holds one of a broker's eight request threads.
func TestQuestionsDoNotSilenceABroker(t *testing.T) {
	withWitnessRig(t, "3.9", func(r *witnessRig) {
		broker := nodenet.Address(must(zkpaths.DecodeBroker(2, r.node(zkpaths.BrokerPath(2)).Data)).Endpoints[0])
		r.cutBrokers(true)
		r.untilGone(1)
		for range 12 {
			time.Sleep(time.Second)
			r.wall.cut()
		}
		if !(cutOffRig{runRig: r.runRig, broker: broker}).brokerAnswers() {
			r.Error("broker 2 answers nothing any more")
		}
	})
}

// A successor would not know which brokers have failed.
func TestFurtherFailureDoesNotEndTheTerm(t *testing.T) {
	withWitnessRig(t, "3.9", func(r *witnessRig) {
		expire := r.deadBroker(3)
		r.wall.shut.Store(true)
		r.wall.cut()
		r.zkLines[1].cut(true)
		r.untilGone(1)
		time.Sleep(25 * time.Second) // longer than a controller keeps the role without reaching a broker
		expire()
		time.Sleep(time.Second)
		r.wantHolder(1000, "1")
	})
}

// A broker whose login to ZooKeeper fails may answer with an error instead of waiting.
func TestAnErrorIsNoWitness(t *testing.T) {
	withWitnessRig(t, "3.9", func(r *witnessRig) {
		r.write(zkpaths.Create, zkpaths.TopicConfigPath("t"), "damaged, so that DescribeConfigs fails")
		r.write(zkpaths.Create, zkpaths.ConsumerOffsetPath("zkcontroller", kafka.TopicPartition{Topic: "t"}), "and OffsetFetch too")
		r.zkLines[1].cut(true)
		r.untilGone(1)
		time.Sleep(time.Second)
		r.wantState("broker 2 answers with an error", 2, 1, 2)
	})
}

func TestEveryReturnWaitsForTheOthers(t *testing.T) {
	withWitnessRig(t, "3.9", func(r *witnessRig) {
		r.cutBrokers(true)
		r.untilGone(2)
		r.zkLines[1].cut(false)
		time.Sleep(time.Second)
		r.stop[1]()
		time.Sleep(time.Minute)
		r.start(1, "3.9")
		time.Sleep(time.Second)
		r.zkLines[2].cut(false)
		time.Sleep(2 * time.Second)
		r.wantState("both are back", 2, 1, 2)
	})
}

func TestInvalidTopicSettingsDoNotSilenceTheWitness(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*witnessRig){
		"the only topic": func(*witnessRig) {},
		"the oldest topic, and no offset can be read": func(r *witnessRig) {
			r.write(zkpaths.Create, zkpaths.ConsumerOffsetPath("zkcontroller", kafka.TopicPartition{Topic: "t"}), "damaged")
			r.write(zkpaths.Create, zkpaths.TopicPath("u"), `{"version":1,"partitions":{"0":[2]}}`)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withWitnessRig(t, "3.9", func(r *witnessRig) {
				r.write(zkpaths.Create, zkpaths.TopicConfigPath("t"), `{"version":1,"config":{"retention.ms":"7d"}}`)
				prepare(r)
				r.zkLines[1].cut(true)
				r.untilGone(1)
				r.wantState("broker 1 is gone", 2, 2)
			})
		})
	}
}

func TestClientsAreNotToldThatTheBrokersAreGone(t *testing.T) {
	withWitnessRig(t, "3.9", func(r *witnessRig) {
		want := func(when string, answered bool) {
			r.Helper()
			for _, topics := range [][]kmsg.MetadataRequestTopic{nil, {}, {{Topic: new("t")}}} {
				if _, err := r.send(r.controller, &kmsg.MetadataRequest{Version: 8, Topics: topics}); (err == nil) != answered {
					r.Errorf("%s: Metadata for %v ends with %v", when, topics, err)
				}
			}
		}
		standby := r.startController(1001)
		r.cutBrokers(true)
		r.untilGone(1)
		want("one broker is left", true)
		r.untilGone(2)
		synctest.Wait()
		want("both are gone", false)
		r.loggedOnce("no broker is registered any more")
		r.controller, standby = standby, r.controller
		want("on standby", false)
		r.controller.stop()
		standby.stop()
		r.controller = r.startController(1000, givenVersion(kafka.V3_9IV0))
		r.untilReady(r.controller, 0)
		want("after a restart", false)
		r.cutBrokers(false)
		r.untilReady(r.controller, 2)
		want("both are back", true)
	})
}

func TestMetadataIsAnsweredBeforeTheFirstBroker(t *testing.T) {
	withRunRig(t, func(r runRig) {
		c := r.startController(1000)
		r.untilReady(c, 0)
		r.write(zkpaths.Create, zkpaths.TopicPath("t"), `{"version":1,"partitions":{"0":[1]}}`)
		if _, err := r.send(c, &kmsg.MetadataRequest{Version: 8}); err != nil {
			r.Error(err)
		}
	})
}

// The rig's controller writes an event log, so its queue is wrapped. The second request arrives when the first has got
// its witness, and the loop has yet to see that.
func TestLaterRequestDoesNotOvertakeAHeldOne(t *testing.T) {
	withWitnessRig(t, "3.9", func(r *witnessRig) {
		var answered []string
		elect := func(name string) {
			r.controller.Node.Queue().Put(events.ElectLeaders{All: true, Reply: func(kafka.ErrorCode, []events.ElectionResult) {
				answered = append(answered, name)
			}})
		}
		r.cutBrokers(true)
		synctest.Wait()
		elect("first")
		time.Sleep(time.Second)
		r.controller.Node.Queue().Put(events.Inspect{Look: func() {
			r.cutBrokers(false)
			time.Sleep(2 * time.Second)
			elect("second")
		}})
		time.Sleep(5 * time.Second)
		r.controller.Node.OnLoop(r.ctx, func() {})
		if !slices.Equal(answered, []string{"first", "second"}) {
			r.Errorf("the requests were answered as %q", answered)
		}
	})
}

// The brokers lose ZooKeeper with a question under way, for which nothing waits. They still answer everything else.
func TestUnansweredQuestionIsNoSilence(t *testing.T) {
	withWitnessRig(t, "3.9", func(r *witnessRig) {
		r.stop[1]()
		r.untilGone(1)
		r.wantState("broker 1 has stopped", 2, 2)
		r.zkLines[2].cut(true)
		synctest.Wait()
		r.controller.Node.Queue().Put(events.Inspect{Look: func() {
			r.controller.Node.Rules().Witnesses.Ask([]kafka.TopicPartition{{Topic: "t"}})
		}})
		time.Sleep(sessionOf2 - 2*time.Second)
		r.wantHolder(1000, "1")
		r.wantWorking(r.controller, "<nil>")
	})
}
