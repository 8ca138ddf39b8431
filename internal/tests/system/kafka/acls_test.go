package kafka

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// Kafka changed how a notification spells this resource type in 2.5, and each release reads only its own spelling.

func TestACLsOfTransactionalIDsReachKafka241(t *testing.T) { grantAndRevoke(t, "2.4.1") }
func TestACLsOfTransactionalIDsReachKafka391(t *testing.T) { grantAndRevoke(t, "3.9.1") }

// grantAndRevoke changes ACLs through "run", and asks the broker. Both releases have the same protocol version, so that
// cannot decide the spelling.
func grantAndRevoke(t *testing.T, release string) {
	testenv.Require(t, testenv.Kafka)
	const authorizer = "kafka.security.authorizer.AclAuthorizer"
	zk, addr, config := testenv.ZooKeeper(t).Addr(), freeAddress(t), filepath.Join(t.TempDir(), "run.properties")
	noError(t, os.WriteFile(config, []byte("authorizer.class.name="+authorizer+"\nallow.everyone.if.no.acl.found=true\n"), 0o600))
	controller := program.Start(t, "controller", "run", "--zookeeper", zk, "--broker-id", "1000", "--listener", "PLAINTEXT://"+addr,
		"--register", "--inter-broker-protocol-version", "2.4", "--config", config)
	controller.AwaitMatch(`(elected controller)`)
	brokers, _ := startKafkas(t, release, zk, 1, map[string]string{"inter.broker.protocol.version": "2.4", "log.message.format.version": "2.4",
		"authorizer.class.name": authorizer, "allow.everyone.if.no.acl.found": "true",
		"transaction.state.log.replication.factor": "1", "transaction.state.log.min.isr": "1", "transaction.state.log.num.partitions": "1"})
	awaitController(t, brokers, 1000, 2)
	run, broker := kafkaClient(t, addr).SeedBrokers()[0], kafkaClient(t, brokers[0].addr).SeedBrokers()[0]

	const other, self = "User:other", "User:ANONYMOUS" // without an ACL for another user, a resource is open to everyone
	topic := aclResource{t, run, kmsg.ACLResourceTypeTopic, "orders", kmsg.ACLResourcePatternTypeLiteral}
	awaitTopic := func(want error) {
		testenv.Eventually(t, fmt.Sprintf("the topic has the error %v", want), func() bool {
			req := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic.name}}}
			resp, err := req.RequestWith(patiently(t), broker)
			return err == nil && errors.Is(kerr.ErrorForCode(resp.Topics[0].ErrorCode), want)
		})
	}
	program.Must(t, "topics", "create", topic.name, "--replica-assignment", fmt.Sprint(brokers[0].id), "--zookeeper", zk, "--yes")
	topic.grant(other)
	awaitTopic(kerr.TopicAuthorizationFailed)
	topic.grant(self)
	awaitTopic(nil)

	for name, pattern := range map[string]kmsg.ACLResourcePatternType{"literal": kmsg.ACLResourcePatternTypeLiteral, "prefixed": kmsg.ACLResourcePatternTypePrefixed} {
		awaitProducer := func(want error) {
			testenv.Eventually(t, fmt.Sprintf("the producer %q gets the error %v", name, want), func() bool {
				find := kmsg.FindCoordinatorRequest{CoordinatorType: 1, CoordinatorKey: name, CoordinatorKeys: []string{name}}
				_, _ = find.RequestWith(patiently(t), broker) // it only makes the broker create the topic of transactions
				req := kmsg.InitProducerIDRequest{TransactionalID: &name, TransactionTimeoutMillis: 60_000, ProducerID: -1, ProducerEpoch: -1}
				resp, err := req.RequestWith(patiently(t), broker)
				return err == nil && errors.Is(kerr.ErrorForCode(resp.ErrorCode), want)
			})
		}
		id := aclResource{t, run, kmsg.ACLResourceTypeTransactionalId, name, pattern}
		id.grant(other)
		awaitProducer(kerr.TransactionalIDAuthorizationFailed)
		id.grant(self)
		awaitProducer(nil)
		id.revoke(self)
		awaitProducer(kerr.TransactionalIDAuthorizationFailed)
	}

	// The broker has now met a spelling that it cannot read, and must still apply later changes.
	topic.revoke(self)
	awaitTopic(kerr.TopicAuthorizationFailed)
}

// aclResource grants and revokes Write on a resource, through one server.
type aclResource struct {
	t       *testing.T
	server  kmsg.Requestor
	kind    kmsg.ACLResourceType
	name    string
	pattern kmsg.ACLResourcePatternType
}

func (r aclResource) grant(principal string) {
	r.t.Helper()
	req := kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{ResourceType: r.kind, ResourceName: r.name,
		ResourcePatternType: r.pattern, Principal: principal, Host: "*", Operation: kmsg.ACLOperationWrite, PermissionType: kmsg.ACLPermissionTypeAllow}}}
	resp, err := req.RequestWith(patiently(r.t), r.server)
	if err != nil || resp.Results[0].ErrorCode != 0 {
		r.t.Fatalf("grant: %+v, %v", resp, err)
	}
}

func (r aclResource) revoke(principal string) {
	r.t.Helper()
	req := kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{ResourceType: r.kind, ResourceName: &r.name,
		ResourcePatternType: r.pattern, Principal: &principal, Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny}}}
	resp, err := req.RequestWith(patiently(r.t), r.server)
	if err != nil || len(resp.Results[0].MatchingACLs) != 1 {
		r.t.Fatalf("revocation: %+v, %v", resp, err)
	}
}
