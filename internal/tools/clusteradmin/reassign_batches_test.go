package clusteradmin

import (
	"net"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// hookedListener calls beforeAnswer each time one of its connections is about to write.
type hookedListener struct {
	net.Listener
	beforeAnswer func()
}

type hookedConn struct {
	net.Conn
	beforeAnswer func()
}

func (l hookedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return hookedConn{conn, l.beforeAnswer}, err
}

func (c hookedConn) Write(p []byte) (int, error) {
	c.beforeAnswer()
	return c.Conn.Write(p)
}

// endangeredAfterOneRequest returns a cluster and a plan for its n partitions. After the first request
// for reassignments, the plan would delete the only in-sync replica of the last partition.
func endangeredAfterOneRequest(n int32) (k *fakeKafka, moves []zkpaths.Reassignment) {
	k = &fakeKafka{live: idList{1, 2, 3}}
	for p := range n {
		k.partitions = append(k.partitions, Partition{Partition: p, Leader: 1, Replicas: idList{1}, ISR: idList{1}})
		moves = append(moves, zkpaths.Reassignment{Partition: kafka.TopicPartition{Topic: "t", Partition: p}, Replicas: idList{2}})
	}
	endanger := func() {
		if k.changes > 0 {
			k.partitions[n-1] = Partition{Partition: n - 1, Leader: 3, Replicas: idList{3, 1}, Adding: idList{3}, ISR: idList{3}}
		}
	}
	k.listen = func(address string) (net.Listener, error) {
		ln, err := net.Listen("tcp", address)
		return hookedListener{ln, func() { k.with(endanger) }}, err
	}
	return k, moves
}

func TestFailedCheckBeforeALaterRequestKeepsResultsAndThrottles(t *testing.T) {
	k, moves := endangeredAfterOneRequest(changesPerRequest + 50)
	admin := k.start(t)
	c, err := PrepareMoves(t.Context(), admin, moves, false, 1000)
	if err != nil {
		t.Fatal(err)
	}
	results, err := c.Apply(t.Context(), admin)
	if started := len(results) - Failures(results); started != changesPerRequest || errkind.Of(err) != errkind.Partial {
		t.Errorf("%d have started, and the error has the kind %d: %v", started, errkind.Of(err), err)
	}
	k.with(func() {
		if k.configs["t"][followerReplicasKey] == "" || k.configs["2"][followerRateKey] == "" {
			t.Errorf("the running moves have lost their throttles: %v", k.configs)
		}
	})
}

func TestFailedCheckBeforeALaterCancellationKeepsResults(t *testing.T) {
	k, _ := endangeredAfterOneRequest(changesPerRequest + 50)
	for i := range k.partitions {
		k.partitions[i].Replicas, k.partitions[i].Adding = idList{3, 1}, idList{3}
	}
	admin := k.start(t)
	c, err := PrepareCancel(t.Context(), admin, nil)
	if err != nil {
		t.Fatal(err)
	}
	if results, err := c.Apply(t.Context(), admin); len(results) != changesPerRequest || errkind.Of(err) != errkind.Partial {
		t.Errorf("%d results, and the error has the kind %d: %v", len(results), errkind.Of(err), err)
	}
}

func TestPlansAreReadAtTheController(t *testing.T) {
	old := []Partition{{Leader: 1, Replicas: idList{1}, ISR: idList{1}}}
	k := &fakeKafka{live: idList{1, 2, 3}, partitions: []Partition{{Leader: 2, Replicas: idList{2}, ISR: idList{2}}},
		stale: map[kafka.BrokerID][]Partition{2: old, 3: old}}
	admin := k.start(t)
	done := []zkpaths.Reassignment{{Partition: kafka.TopicPartition{Topic: "t"}, Replicas: idList{2}}}
	for range 10 { // the client asks the brokers in turn
		if v, err := VerifyMoves(t.Context(), admin, done, true); err != nil || v.Outcome() != resultComplete {
			t.Fatalf("verify: %v, %v", v.Results, err)
		}
		c, err := ReadCluster(t.Context(), admin, nil)
		if err != nil || !slices.Equal(c.Partition(done[0].Partition).Replicas, idList{2}) {
			t.Fatalf("generate would plan from old replicas: %v", err)
		}
	}
}
