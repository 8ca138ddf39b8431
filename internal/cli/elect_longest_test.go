package cli

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// staleReplicas is a cluster with the partition t-0 on brokers 2, 3 and 4. Broker 1 stays up.
type staleReplicas struct{ *toolCluster }

func startStaleReplicas(t *testing.T, release string) staleReplicas {
	t.Parallel()
	c := staleReplicas{&toolCluster{Cluster: zktest.StartCluster(t, zktest.Release(release), zktest.Brokers(4), longSessions, noRebalance), t: t, way: "--bootstrap-server"}}
	c.want("topics create t --replica-assignment 2:3:4", 0, "created")
	c.settle("topics describe", `t +0 +2 `)
	return c
}

func (c staleReplicas) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c staleReplicas) write(n int, acks kgo.Acks) {
	c.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.RequiredAcks(acks), kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0))
	c.must(err)
	defer client.Close()
	for range n {
		c.must(client.ProduceSync(c.t.Context(), &kgo.Record{Topic: "t"}).FirstErr())
	}
}

// kill kills a broker, and waits until all others know the partition's next state.
func (c staleReplicas) kill(id kafka.BrokerID, isr ...kafka.BrokerID) {
	c.t.Helper()
	c.must(c.Kill(c.t.Context(), id))
	c.must(c.Await(c.t.Context(), func() bool { return !c.Registered(id) && c.Leader("t", 0) != id }))
	c.must(c.AwaitISR(c.t.Context(), "t", 0, isr...))
	c.settle("topics describe", "")
}

func (c staleReplicas) restart(ids ...kafka.BrokerID) {
	c.t.Helper()
	for _, id := range ids {
		c.must(c.Restart(c.t.Context(), id))
	}
	c.settle("topics describe", "")
}

// leaveShorterFirst leaves the partition offline, with 1 record on broker 2 and 3 on broker 3.
func (c staleReplicas) leaveShorterFirst() {
	c.write(1, kgo.AllISRAcks())
	c.kill(2, 3, 4)
	c.write(2, kgo.AllISRAcks())
	c.kill(3, 4)
	c.kill(4, 4)
	c.restart(2, 3)
}

func (c staleReplicas) wantEnd(id kafka.BrokerID, want int64) {
	c.t.Helper()
	status, err := c.Fault(c.t.Context(), zktest.FaultRequest{Broker: id, Op: "status"})
	c.must(err)
	if got := status.Partitions[0].Log.End; got != want {
		c.t.Errorf("the log on broker %d ends at %d, want %d", id, got, want)
	}
}

// refuses checks that a command changes nothing.
func (c staleReplicas) refuses(line string, code int, pattern string) {
	c.t.Helper()
	before := c.tree()
	if c.want(line, code, pattern); c.tree() != before {
		c.t.Fatalf("%s has changed the cluster", line)
	}
}

const electLongest = "elect unclean t-0 --yes"

func TestElectLongest(t *testing.T) {
	for _, release := range []string{"3.9", "2.4"} {
		t.Run(release, func(t *testing.T) {
			c := startStaleReplicas(t, release)
			c.want(electLongest, 0, "^t-0  not needed$")
			c.leaveShorterFirst()
			c.refuses(electLongest+" --dry-run", 0, "broker 3 would lead; end offset 1 on broker 2 and 3 on broker 3")
			c.refuses(electLongest+" --longest --first", 2, "not both")
			c.want("elect unclean --all --longest --yes", 0, "^t-0  elected$")
			c.must(c.AwaitISR(t.Context(), "t", 0, 2, 3))
			c.wantEnd(2, 3)
			c.wantEnd(3, 3)
			c.settle("topics describe", `t +0 +\d +\d+ +2,3,4 `)
		})
	}
}

func TestElectFirstFollowsKafka(t *testing.T) {
	c := startStaleReplicas(t, "3.9")
	c.leaveShorterFirst()
	c.want("elect unclean t-0 --first", 0, "(?s)^t-0  elected$.*broker 3 would lose its longer log")
	c.must(c.AwaitISR(t.Context(), "t", 0, 2, 3))
	c.wantEnd(3, 1)
}

func TestElectLongestGoesOnWithTheClearChoices(t *testing.T) {
	c := startStaleReplicas(t, "3.9")
	c.want("topics create u --replica-assignment 2:3:4", 0, "created")
	c.settle("topics describe", `u +0 +2 `)
	c.leaveShorterFirst()
	c.must(c.FailRequests(zktest.Requests{API: "ListOffsets", Topic: "u"}, "NOT_LEADER_OR_FOLLOWER"))
	const unclear = `u-0 +failed +the end of the log .*--first`
	c.refuses("elect unclean --all --dry-run", 5, "broker 3 would lead.*\n"+unclear)
	c.want("elect unclean --all", 5, "^t-0 +elected\n"+unclear)
	if got := []kafka.BrokerID{c.Leader("t", 0), c.Leader("u", 0)}; got[0] != 3 || got[1] != kafka.NoLeader {
		t.Errorf("the leaders are %v, want broker 3 and none", got)
	}
	c.settle("topics describe", "")
	c.refuses("elect unclean --all", 4, "u-0: .*--first")
	c.want("elect unclean --all --first", 0, "^u-0  elected$")
}

func TestElectLongestNeedsEveryLiveReplica(t *testing.T) {
	c := startStaleReplicas(t, "3.9")
	c.leaveShorterFirst()
	c.must(c.FailRequests(zktest.Requests{API: "ListOffsets", Broker: new(kafka.BrokerID(3))}, "NOT_LEADER_OR_FOLLOWER"))
	c.refuses(electLongest, 4, "t-0: the end of the log on broker 3 is unknown")
	c.ClearRequestFaults()
	c.must(c.FailRequests(zktest.Requests{API: "Fetch", Broker: new(kafka.BrokerID(2))}, "TOPIC_AUTHORIZATION_FAILED"))
	c.refuses(electLongest, 4, "the logs may diverge.* allows Read")
	c.ClearRequestFaults()

	c.stdin = `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1,2,3,4]}]}`
	c.want("reassign execute -", 0, "started")
	c.settle("topics describe", "1,2,3,4")
	c.want(electLongest, 0, "^t-0  elected$")
	c.wantEnd(3, 3)
	c.settle("topics describe", " 1,2,3,4 ")
}

// The first leader has more records, but nobody has acknowledged them. The shorter log has one that was.
func TestElectLongestRefusesLogsThatDiverge(t *testing.T) {
	c := startStaleReplicas(t, "3.9")
	c.write(1, kgo.AllISRAcks())
	c.must(c.Cut(t.Context(), 3, 2))
	c.must(c.Cut(t.Context(), 4, 2))
	c.write(5, kgo.LeaderAck())
	c.kill(2, 3, 4)
	c.write(1, kgo.AllISRAcks())
	c.kill(3, 4)
	c.kill(4, 4)
	c.restart(2, 3)
	c.refuses(electLongest, 4, "end offset 6 on broker 2 and 2 on broker 3: the logs diverge: offset 1 is of leader epoch [1-9] on broker 3 and of leader epoch 0 on broker 2")
	c.kill(2, 4)
	c.want(electLongest, 0, "^t-0  elected$")
	c.wantEnd(3, 2)
}
