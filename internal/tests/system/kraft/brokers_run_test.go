package kraft

import (
	"fmt"
	"os/exec"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// A real broker in migration mode forwards admin requests to "run" until KRaft takes over.
func TestRunServesAMigratingBroker(t *testing.T) {
	krafttest.Full(t)
	r := newClientRig(t, zktest.StartZooKeeper(t))
	own := fmt.Sprint("127.0.0.1:", r.freePort())
	run := exec.CommandContext(r.ctx, binary, "run", "--zookeeper", r.zk.Connect(), "--broker-id", "900",
		"--listener", "PLAINTEXT://"+own, "--inter-broker-protocol-version", "3.9", "--log-level", "warn")
	testenv.Start(t, "run", run)
	r.await("run is the controller", func() bool { return r.holder().Broker == 900 })
	b, port := newEitherBroker(r, "real", 1), r.freePort()
	b.start(migrationKeys(port))
	b.create("pay", "old")
	for i, node := range []string{b.addr, own} { // run relays some requests, and gets them back
		value := fmt.Sprint(7777770 + i)
		r.ask(node, "AlterConfigs", 1, `{"Resources":[{"ResourceType":"TOPIC","ResourceName":"pay","Configs":[{"Name":"retention.ms","Value":%q}]}]}`, value)
		r.awaitZnode("/config/topics/pay", value)
		r.ask(node, "IncrementalAlterConfigs", 1, `{"Resources":[{"ResourceType":"TOPIC","ResourceName":"old","Configs":[{"Name":"retention.ms","Value":%q}]}]}`, value)
		r.awaitZnode("/config/topics/old", value)
		r.ask(node, "AlterClientQuotas", 1, `{"Entries":[{"Entity":[{"Type":"user","Name":"eve"}],"Ops":[{"Key":"producer_byte_rate","Value":%s}]}]}`, value)
		r.awaitZnode("/config/users/eve", value)
		_, codes := r.send(node, "DeleteACLs", 3, `{"Filters":[{"ResourceType":"ANY","ResourcePatternType":"ANY","Operation":"ANY","PermissionType":"ANY"}]}`)
		r.expect(codes == "54", "DeleteACLs: error codes %q, want SECURITY_DISABLED", codes)
	}
	r.ask(b.addr, "IncrementalAlterConfigs", 1, `{"Resources":[{"ResourceType":"BROKER","ResourceName":"1","Configs":[{"Name":"log.retention.ms","Value":"6666666"}]}]}`)
	r.awaitZnode("/config/brokers/1", "6666666")
	r.ask(b.addr, "CreatePartitions", 3, `{"Topics":[{"Topic":"pay","Count":2}]}`)
	r.ask(b.addr, "ListPartitionReassignments", 0, `{}`)
	r.ask(b.addr, "DeleteTopics", 5, `{"TopicNames":["old"]}`)
	r.await("a topic and the offsets topic are created on demand", func() bool {
		_, topic := r.send(b.addr, "Metadata", 12, `{"Topics":[{"Topic":"wanted"}],"AllowAutoTopicCreation":true}`)
		_, group := r.send(b.addr, "FindCoordinator", 3, `{"CoordinatorKey":"g"}`)
		return topic+group == ""
	})
	b.awaitKRaft(r.startQuorum(port, map[string]string{"broker.session.timeout.ms": "600000"}), "first")
	b.create("later")
}
