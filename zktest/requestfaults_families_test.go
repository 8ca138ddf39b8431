package zktest_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// role is that of the broker which carries a request out.
type role int

const (
	partitionLeader role = iota
	groupCoordinator
	transactionCoordinator
	activeController
)

// familyRequest is a request about partition one-0, group g or transactional id tx, and a fault's aim at it.
type familyRequest struct {
	to      role
	aim     zktest.Requests
	request kmsg.Request
}

func familyRequests() []familyRequest {
	fetch := kmsg.NewPtrFetchRequest()
	fetch.Topics = []kmsg.FetchRequestTopic{{Topic: "one", Partitions: []kmsg.FetchRequestTopicPartition{kmsg.NewFetchRequestTopicPartition()}}}
	return []familyRequest{
		{partitionLeader, zktest.Requests{API: "Produce", Partition: "one-0"}, &kmsg.ProduceRequest{
			Topics: []kmsg.ProduceRequestTopic{{Topic: "one", Partitions: make([]kmsg.ProduceRequestTopicPartition, 1)}}}},
		{partitionLeader, zktest.Requests{API: "Fetch", Topic: "one"}, fetch},
		{partitionLeader, zktest.Requests{API: "ListOffsets", Partition: "one-0"}, &kmsg.ListOffsetsRequest{ReplicaID: -1,
			Topics: []kmsg.ListOffsetsRequestTopic{{Topic: "one", Partitions: []kmsg.ListOffsetsRequestTopicPartition{kmsg.NewListOffsetsRequestTopicPartition()}}}}},
		{partitionLeader, zktest.Requests{API: "Metadata", Topic: "one"}, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("one")}}}},
		{partitionLeader, zktest.Requests{API: "FindCoordinator", Group: "g"}, &kmsg.FindCoordinatorRequest{CoordinatorKey: "g"}},
		{groupCoordinator, zktest.Requests{API: "Heartbeat", Group: "g"}, &kmsg.HeartbeatRequest{Group: "g", MemberID: "m"}},
		{groupCoordinator, zktest.Requests{API: "DescribeGroups", Group: "g"}, &kmsg.DescribeGroupsRequest{Groups: []string{"g"}}},
		{groupCoordinator, zktest.Requests{API: "OffsetCommit", Group: "g", Topic: "one"}, &kmsg.OffsetCommitRequest{Group: "g", Generation: -1,
			Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "one", Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)}}}},
		{transactionCoordinator, zktest.Requests{API: "InitProducerId", TransactionalID: "tx"}, &kmsg.InitProducerIDRequest{
			TransactionalID: new("tx"), TransactionTimeoutMillis: 60_000, ProducerID: -1, ProducerEpoch: -1}},
		{transactionCoordinator, zktest.Requests{API: "EndTxn", TransactionalID: "tx"}, &kmsg.EndTxnRequest{TransactionalID: "tx"}},
		{activeController, zktest.Requests{API: "CreateTopics", Topic: "new", NewTopic: true}, &kmsg.CreateTopicsRequest{TimeoutMillis: 10_000,
			Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "new", NumPartitions: 1, ReplicationFactor: 1}}}},
		{activeController, zktest.Requests{API: "ElectLeaders", Partition: "one-0"}, &kmsg.ElectLeadersRequest{TimeoutMillis: 10_000,
			Topics: []kmsg.ElectLeadersRequestTopic{{Topic: "one", Partitions: []int32{0}}}}},
		{partitionLeader, zktest.Requests{API: "DescribeConfigs", Topic: "one"}, &kmsg.DescribeConfigsRequest{
			Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "one"}}}},
		{partitionLeader, zktest.Requests{API: "DescribeAcls"}, &kmsg.DescribeACLsRequest{ResourceType: kmsg.ACLResourceTypeAny,
			ResourcePatternType: kmsg.ACLResourcePatternTypeAny, Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny}},
	}
}

func brokerWithRole(ctx context.Context, t *testing.T, c *zktest.Cluster, client *kgo.Client, r role) kafka.BrokerID {
	t.Helper()
	var found kadm.FindCoordinatorResponse
	switch r {
	case partitionLeader:
		return c.Leader("one", 0)
	case activeController:
		id, err := c.ActiveController(ctx)
		check(t, err)
		return id
	case groupCoordinator:
		found = kadm.NewClient(client).FindGroupCoordinators(ctx, "g")["g"]
	case transactionCoordinator:
		found = kadm.NewClient(client).FindTxnCoordinators(ctx, "tx")["tx"]
	}
	check(t, found.Err)
	return kafka.BrokerID(found.NodeID)
}

// faultEffects is what a client sees of one request.
type faultEffects struct{ failed, delayed, unanswered, killed bool }

// Each fault hits a request of each family, and has its own effect and no other.
func TestEachFaultHitsEachFamilyOfRequests(t *testing.T) {
	t.Parallel()
	const delay = 5 * time.Second
	injected := kerr.UnknownServerError
	for name, fault := range map[string]struct {
		set  func(*zktest.Cluster, zktest.Requests) error
		want faultEffects
	}{
		"fail":  {func(c *zktest.Cluster, r zktest.Requests) error { return c.FailRequests(r, injected.Message) }, faultEffects{failed: true}},
		"delay": {func(c *zktest.Cluster, r zktest.Requests) error { return c.DelayRequests(r, delay) }, faultEffects{delayed: true}},
		"lose":  {(*zktest.Cluster).LoseAnswers, faultEffects{unanswered: true}},
		"kill":  {(*zktest.Cluster).KillAt, faultEffects{unanswered: true, killed: true}},
	} {
		for _, r := range familyRequests() {
			t.Run(name+"/"+r.aim.API, func(t *testing.T) {
				inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
					client := c.Client(t, "", kgo.MaxVersions(kversion.V2_8_0())) // later requests name topics by id
					id := brokerWithRole(ctx, t, c, client, r.to)
					broker := client.Broker(int(id))
					_, err := broker.Request(ctx, kmsg.NewPtrApiVersionsRequest()) // so that no request of the client's own takes the hit
					check(t, err)
					check(t, fault.set(c, r.aim))

					began := time.Now()
					response, err := broker.Request(ctx, r.request)
					got := faultEffects{delayed: time.Since(began) >= delay, unanswered: err != nil}
					text, _ := json.Marshal(response) // the code is in another place in each response
					got.failed = strings.Contains(string(text), fmt.Sprintf(`"ErrorCode":%d,`, injected.Code))
					mustHaveHits(t, c, r.aim.API, 1)
					got.killed = !c.Registered(id)
					if got != fault.want {
						t.Errorf("got %+v, want %+v; error %v, response %s", got, fault.want, err, text)
					}
				}, zktest.Fixture(), zktest.Topic("one", 1, 3))
			})
		}
	}
}
