package kafka

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// Only the release decides whether a broker knows the type User, so both have the same protocol version.

func TestRunRefusesAnACLOfAUserOnKafka241(t *testing.T) {
	createACLOfAUser(t, "2.4.1", kerr.InvalidRequest)
}

func TestRunAcceptsAnACLOfAUserOnKafka391(t *testing.T) { createACLOfAUser(t, "3.9.1", nil) }

func createACLOfAUser(t *testing.T, release string, want error) {
	testenv.Require(t, testenv.Kafka)
	const authorizer = "kafka.security.authorizer.AclAuthorizer"
	zk, addr := testenv.ZooKeeper(t).Addr(), freeAddress(t)
	startKafkas(t, release, zk, 1, map[string]string{"inter.broker.protocol.version": "2.4", "log.message.format.version": "2.4",
		"authorizer.class.name": authorizer, "allow.everyone.if.no.acl.found": "true"})
	program.Start(t, "controller", "run", "--zookeeper", zk, "--broker-id", "1000", "--listener", "PLAINTEXT://"+addr, "--take-over",
		"--set", "authorizer.class.name="+authorizer, "--set", "allow.everyone.if.no.acl.found=true").AwaitMatch(`(msg=ready)`)

	req := kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{ResourceType: kmsg.ACLResourceTypeUser, ResourceName: "bob",
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:alice", Host: "*",
		Operation: kmsg.ACLOperationAll, PermissionType: kmsg.ACLPermissionTypeAllow}}}
	resp, err := req.RequestWith(patiently(t), kafkaClient(t, addr).SeedBrokers()[0])
	noError(t, err)
	if got := kerr.ErrorForCode(resp.Results[0].ErrorCode); !errors.Is(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// The certificate is demanded by a listener's own key, which only the broker's answer to DescribeConfigs shows.
func TestRunDemandsTheLoginsOfKafka391(t *testing.T) {
	testenv.Require(t, testenv.Kafka)
	const protocols, clientAuth = "listener.security.protocol.map", "listener.name.clients.ssl.client.auth"
	zk, ca := testenv.ZooKeeper(t).Addr(), certtest.NewAuthority(t)
	keys := map[string]string{
		protocols: "PLAINTEXT:PLAINTEXT,CLIENTS:SSL", clientAuth: "required",
		"ssl.keystore.type": "PEM", "ssl.keystore.location": ca.Issue(t, "node").KeyStore(t, certtest.PEM),
		"ssl.truststore.type": "PEM", "ssl.truststore.location": ca.TrustStore(t, certtest.PEM),
	}
	listeners := func() string { return "PLAINTEXT://" + freeAddress(t) + ",CLIENTS://" + freeAddress(t) }
	var file []string
	for key, value := range keys {
		file = append(file, key+"="+value)
	}
	config := testenv.PropertiesFile(t, strings.Join(file, " "))
	keys["listeners"] = listeners()
	startKafka(t, "3.9.1", zk, 1, keys).AwaitMatch(`(started) \(kafka.server.KafkaServer\)`)
	run := func(id int, more ...string) *testenv.Process {
		args := []string{"run", "--zookeeper", zk, "--broker-id", fmt.Sprint(id), "--config", config, "--listener", listeners(), "--take-over"}
		return program.Start(t, fmt.Sprint("controller ", id), append(args, more...)...)
	}

	run(1000, "--set", protocols+"=PLAINTEXT:PLAINTEXT,CLIENTS:PLAINTEXT").AwaitMatch(`(staying on standby), because its listener CLIENTS is PLAINTEXT`)
	run(1001, "--set", clientAuth+"=none").AwaitMatch(`(staying on standby), because its listener CLIENTS requires no client certificate`)
	if s, _ := program.StatusOf(t, zk); !s.ControlledBy(1) {
		t.Errorf("the broker has lost the role: %+v", s)
	}
	run(1002).AwaitMatch(`(msg=ready)`)
}
