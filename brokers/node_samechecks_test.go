package brokers_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/groups"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// describe sends one broker the metadata of t-0 with the given leader.
func (c *cluster) describe(t *testing.T, to, leader kafka.BrokerID, id kafka.TopicID) {
	t.Helper()
	m := &control.Metadata{LiveBrokers: []kafka.Broker{{ID: 1}, {ID: 2}, {ID: 3}, {ID: 9, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "h", Port: 9}}}},
		Partitions: []*control.PartitionState{{TopicPartition: t0, TopicID: id, Leadership: kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: leader}}}}}
	if resp, err := c.host.Node(to).HandleControl(t.Context(), &control.UpdateMetadataRequest{Header: fromController, Metadata: m}); err != nil || resp.Error != kafka.NoError {
		t.Fatal(resp.Error, err)
	}
	synctest.Wait()
}

// A leader serves no follower from a partition that is missing in its metadata, or has another topic id
// there. That holds in its own process too, where followers do not pass its port.
func TestFollowerInTheProcessNeedsTheLeadersMetadata(t *testing.T) {
	id := kafka.TopicID{1}
	for _, tc := range []struct {
		name    string
		version kafka.ProtocolVersion
		leader  kafka.BrokerID
		id      kafka.TopicID
		served  bool
	}{
		{"deleted", kafka.V2_6IV0, kafka.LeaderDuringDelete, id, false},
		{"deleted, fetched by id", kafka.V3_9IV0, kafka.LeaderDuringDelete, id, false},
		{"another id", kafka.V3_9IV0, 1, kafka.TopicID{2}, false},
		{"another id, fetched by name", kafka.V2_8IV0, 1, kafka.TopicID{2}, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newClusterWith(t, tc.version, &brokers.LogOptions{}, nil)
				defer c.end(t)
				c.describe(t, 1, 1, id)
				state := &control.PartitionState{TopicPartition: t0, TopicID: id, ReplicaAssignment: kafka.ReplicaAssignment{Replicas: []kafka.BrokerID{1, 2, 3}},
					Leadership: kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: 1, LeaderEpoch: 6, ISR: []kafka.BrokerID{1, 2}}}}
				c.fault(t, brokers.FaultRequest{Broker: 3, Op: "pause"})
				for _, n := range c.host.Nodes() {
					if _, err := n.HandleControl(t.Context(), &control.LeaderAndISRRequest{Header: fromController, Partitions: []*control.PartitionState{state}}); err != nil {
						t.Fatal(err)
					}
				}
				mustProduce(t, c, 1, "a")
				time.Sleep(2 * time.Second)
				c.describe(t, 1, tc.leader, tc.id)
				c.fault(t, brokers.FaultRequest{Broker: 3, Op: "resume"})
				time.Sleep(5 * time.Second)
				if served := c.state(t, 3).Log.End == 1; served != tc.served {
					t.Errorf("a follower that was behind is served: %t", served)
				}
				if tc.leader == kafka.LeaderDuringDelete {
					if f := c.state(t, 1).Log.Followers[0]; time.Since(time.UnixMilli(f.FetchTime)) < 4*time.Second || c.gauges(t).FetchPurgatory > 0 {
						t.Errorf("an idle follower still counts as fetching: %+v", f)
					}
				}
				c.describe(t, 1, 1, id)
				time.Sleep(2 * time.Second)
				if end := c.state(t, 3).Log.End; end != 1 {
					t.Errorf("once the leader knows the topic again, the follower's log ends at %d", end)
				}
			})
		})
	}
}

// A coordinator has no timeout for a leader in its process, so that leader must end the request where a
// connection would break or time out. Otherwise the transaction never completes.
func TestMarkerInTheProcessIsAlwaysAnswered(t *testing.T) {
	for _, ownCoordinator := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			c := newClusterOf(t, func(b *brokers.Options) {
				b.Version, b.Logs = kafka.V3_9IV0, &brokers.LogOptions{}
				b.Transactions.NoVerification = true
				if b.ID == 2 || ownCoordinator {
					b.Groups = new(groups.DefaultOptions())
				}
			}, nil)
			defer c.end(t)
			c.internalTopic(t, kafka.TransactionTopic, 2, 0)
			c.beginTransaction(2)
			c.transact(t, 0, 1)
			c.fault(t, brokers.FaultRequest{Broker: 3, Op: "pause", Partitions: []string{"t-0"}})
			coordinateTransaction(c.host.Node(2), &kmsg.EndTxnRequest{TransactionalID: "id", ProducerID: 7, Commit: true})
			c.fault(t, brokers.FaultRequest{Broker: 1, Op: "bounce"}) // while the marker waits for broker 3
			c.fault(t, brokers.FaultRequest{Broker: 3, Op: "resume"})
			c.lead(t, 1, 6, 1, 2, 3)
			c.internalTopic(t, kafka.TransactionTopic, 2, 1)
			time.Sleep(5 * time.Second)
			if state := transactionState(c.host.Node(2)); state != "CompleteCommit" {
				t.Errorf("the leader has a coordinator: %t; the transaction is %q", ownCoordinator, state)
			}
		})
	}
}
