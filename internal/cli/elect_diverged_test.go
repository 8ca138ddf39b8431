package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

const keepLatest = "broker 3 has the latest leader epoch, so keep its log unless it has once led empty or uncleanly"

// crashWithATail stops all replicas. They share some records. Broker 2 has five more that no follower has fetched,
// and its successor, broker 3, has two others that were acknowledged.
func (c staleReplicas) crashWithATail(shared int) {
	c.write(shared, kgo.AllISRAcks())
	c.must(c.Cut(c.t.Context(), 3, 2))
	c.must(c.Cut(c.t.Context(), 4, 2))
	c.write(5, kgo.LeaderAck())
	c.kill(2, 3, 4)
	c.write(2, kgo.AllISRAcks())
	c.kill(4, 3)
	c.kill(3, 3)
}

// stop shuts a broker down cleanly, so that it stores its high watermark.
func (c staleReplicas) stop(id kafka.BrokerID, isr ...kafka.BrokerID) {
	c.must(c.Stop(c.t.Context(), id))
	c.must(c.Await(c.t.Context(), func() bool { return !c.Registered(id) && c.Leader("t", 0) != id }))
	c.must(c.AwaitISR(c.t.Context(), "t", 0, isr...))
	c.settle("topics describe", "")
}

func (c staleReplicas) refusesWithoutOfferingFirst(pattern string) {
	c.t.Helper()
	c.refuses(electLongest, 4, pattern)
	if stdout, stderr, _ := c.call(electLongest); strings.Contains(stdout+stderr, "--first") {
		c.t.Errorf("the refusal offers --first:\n%s%s", stdout, stderr)
	}
}

func TestElectTheSuccessorOfACrashedLeader(t *testing.T) {
	for _, release := range []string{"3.9", "2.4"} {
		t.Run(release, func(t *testing.T) {
			c := startStaleReplicas(t, release)
			c.crashWithATail(1)
			c.clearISR("t")
			c.restart(2, 3)
			const warning = "warning: the elected log does not contain that on broker 2, which loses its last records of t-0; .* copy these folders"
			c.refuses(electLongest+" --dry-run", 0, "(?s)"+warning+".*broker 3 would lead; end offset 6 on broker 2 and 3 on broker 3")
			c.want(electLongest, 0, "(?s)^t-0  elected$.*"+warning)
			c.must(c.Heal(t.Context()))
			c.must(c.AwaitISR(t.Context(), "t", 0, 2, 3, 4))
			c.wantEnd(2, 3)
			c.wantEnd(3, 3)
		})
	}
}

func TestElectRefusesALossThatItHasNotWarnedOf(t *testing.T) {
	c := startStaleReplicas(t, "3.9")
	c.crashWithATail(1)
	c.clearISR("t")
	c.restart(3)
	admin := clusteradmin.ByRequest{Client: clusteradmin.ClientOf(c.Client(t, "")), Timeout: time.Minute}
	confirmed, err := clusteradmin.PrepareLongestElection(t.Context(), admin, nil)
	c.must(err)
	c.restart(2)
	if _, err := confirmed.Apply(t.Context(), admin); !strings.Contains(fmt.Sprint(err), "have changed since they were compared") {
		t.Errorf("the election gives %v", err)
	}
	c.wantEnd(2, 6)
}

func TestInterruptedElectionRestoresTheOrder(t *testing.T) {
	c := startStaleReplicas(t, "3.9")
	c.leaveShorterFirst()
	admin := clusteradmin.ByRequest{Client: clusteradmin.ClientOf(c.Client(t, "")), Timeout: time.Minute}
	confirmed, err := clusteradmin.PrepareLongestElection(t.Context(), admin, nil)
	c.must(err)
	c.must(c.FailRequests(zktest.Requests{API: "ElectLeaders"}, "NOT_CONTROLLER"))
	ctx, interrupt := context.WithCancel(t.Context())
	var interrupting sync.WaitGroup
	interrupting.Go(func() {
		defer interrupt()
		_ = c.AwaitHits(ctx, "ElectLeaders", 1) // without a hit, the test fails below
	})
	_, err = confirmed.Apply(ctx, admin)
	interrupt()
	interrupting.Wait()
	if replicas, _ := c.Replicas("t", 0); err == nil || !slices.Equal(replicas, []kafka.BrokerID{2, 3, 4}) {
		t.Errorf("the replicas are %v, and the error is %v", replicas, err)
	}
}

// Such logs can also be from an unclean election, with a high watermark that was stored before it.
func TestElectRefusesDivergedLogsIfTheISRHasAMember(t *testing.T) {
	c := startStaleReplicas(t, "3.9")
	c.crashWithATail(1)
	c.restart(2, 4)
	c.refuses(electLongest, 4, "the logs diverge.* broker 4 has the latest leader epoch, so keep its log unless")
}

// No high watermark tells these logs from those of a leader that came back empty.
func TestElectRefusesLogsThatDifferFromTheFirstOffset(t *testing.T) {
	c := startStaleReplicas(t, "3.9")
	c.crashWithATail(0)
	c.clearISR("t")
	c.restart(2, 3)
	c.refusesWithoutOfferingFirst("broker 2 would lose all its records from offset 0.*" + keepLatest)
}

func TestElectRefusesALatestLogThatLacksCommittedRecords(t *testing.T) {
	for name, shared := range map[string]int{"its leader was empty": 0, "its leader was behind": 2} {
		t.Run(name, func(t *testing.T) {
			c := startStaleReplicas(t, "3.9")
			c.write(shared, kgo.AllISRAcks())
			c.stop(3, 2, 4)
			c.stop(4, 2)
			c.write(3, kgo.AllISRAcks())
			c.stop(2, 2)
			c.restart(3)
			c.want(electLongest, 0, "^t-0  elected$")
			c.write(1, kgo.AllISRAcks())
			c.stop(3, 3)
			c.clearISR("t")
			c.restart(2, 3)
			c.refusesWithoutOfferingFirst("broker 2 would lose committed records.*" + keepLatest)
		})
	}
}

func TestElectALogThatDeleteRecordsHasEmptied(t *testing.T) {
	c := startStaleReplicas(t, "3.9")
	c.write(1, kgo.AllISRAcks())
	c.stop(2, 3, 4)
	c.stop(4, 3)
	c.write(2, kgo.AllISRAcks())
	var all kadm.Offsets
	all.AddOffset("t", 0, 3, -1)
	deleted, err := kadm.NewClient(c.Client(t, "")).DeleteRecords(t.Context(), all)
	c.must(err)
	c.must(deleted.Error())
	c.stop(3, 3)
	c.clearISR("t")
	c.restart(2, 3)
	c.want(electLongest, 0, "^t-0  elected$")
	c.must(c.AwaitISR(t.Context(), "t", 0, 2, 3))
	c.wantEnd(3, 3)
}

func (c staleReplicas) move(topic, target string) {
	c.t.Helper()
	c.stdin = `{"version":1,"partitions":[{"topic":"` + topic + `","partition":0,"replicas":[` + target + `]}]}`
	c.want("reassign execute - --additional", 0, "started")
	c.settle("topics describe "+topic, " "+target)
}

func TestElectDuringAReassignment(t *testing.T) {
	for name, target := range map[string]string{"the best replica stays": "1,2,3", "it is being removed": "1,2"} {
		t.Run(name, func(t *testing.T) {
			c := startStaleReplicas(t, "3.9")
			c.crashWithATail(1)
			c.clearISR("t")
			c.restart(2, 3)
			c.move("t", target)
			c.want(electLongest, 0, "^t-0  elected$")
			c.must(c.Heal(t.Context()))
			c.must(c.AwaitReassignment(t.Context(), "t", 0))
			c.settle("topics describe", `t +0 +\d +\d+ +`+target+" ")
			if records, err := c.Records(t.Context(), "t"); err != nil || len(records) != 3 {
				t.Errorf("%d of 3 records remain: %v", len(records), err)
			}
		})
	}
}

func TestElectRefusesOnlyThePartitionWhoseAddedBrokerIsDown(t *testing.T) {
	c := startStaleReplicas(t, "3.9")
	c.want("topics create u --replica-assignment 2:3", 0, "created")
	c.settle("topics describe", `u +0 +2 `)
	c.crashWithATail(1)
	c.clearISR("t", "u")
	c.restart(2, 3)
	added, err := c.AddBroker(t.Context(), "")
	c.must(err)
	c.move("t", "5,2")
	c.must(c.Kill(t.Context(), added))
	c.must(c.Await(t.Context(), func() bool { return !c.Registered(added) }))
	c.settle("topics describe", "")

	const refusal = "broker 3 should lead, but cannot be put first .* start broker 5, or else stop broker 2, .* first copy the folder t-0 on broker 2"
	c.want("elect unclean --all", 5, "^t-0 +failed +"+refusal+"\nu-0 +elected")
	c.must(c.AwaitISR(t.Context(), "u", 0, 2, 3)) // or the znodes would change during the refusal
	c.refusesWithoutOfferingFirst(refusal)
	c.restart(added)
	c.want(electLongest, 0, "^t-0  elected$")
	c.wantEnd(3, 3)
}
