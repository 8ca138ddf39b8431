package kafka

import (
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// The two lines of Kafka's log that docs/running.md names.
const (
	fencedLine = "Controller moved to another broker when moving some replicas"
	brokenLine = "Controller to broker state change requests batch is not empty"
)

// Kafka's controller does not recover from being deposed during a deletion. --take-over avoids that, deleting
// /controller does not, and a restart of the broker cures it.
func TestTakeOverDuringADeletionOfKafka391(t *testing.T) {
	testenv.Require(t, testenv.Kafka)
	zk := testenv.ZooKeeper(t).Addr()
	link := testenv.NewProxy(t, zk)
	broker := startKafka(t, "3.9.1", link.Addr(), 1, map[string]string{"zookeeper.session.timeout.ms": "40000"})
	broker.AwaitMatch(`(started) \(kafka.server.KafkaServer\)`)
	tool := func(words string) { program.Must(t, append(strings.Fields(words), "--zookeeper", zk)...) }
	await := func(what string, controller, topics int) {
		t.Helper()
		testenv.Eventually(t, what, func() bool {
			s, ok := program.StatusOf(t, zk)
			return ok && s.ControlledBy(controller) && s.Topics == topics
		})
	}
	// The broker takes the topic's replicas offline, but its write of their states does not reach ZooKeeper yet.
	beginDeletion := func(topic string) {
		link.HoldAt(testenv.Up, `"leader":-1`)
		tool("zk create --yes /admin/delete_topics/" + topic)
		testenv.Eventually(t, "the broker writes the states", func() bool { return link.Holds(testenv.Up) })
	}
	for _, topic := range []string{"a", "b", "c", "d"} {
		tool("topics create --partitions 3 --replication-factor 1 --topic " + topic)
	}
	testenv.Eventually(t, "the topics have leaders", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.Topics == 4 && s.Healthy() })

	beginDeletion("a")
	c := program.RunController(t, zk, 1000, "--take-over")
	c.Await("it waits or takes over", func() bool { return c.Printed("the controller is busy") || c.Printed("elected controller") })
	link.Release()
	await("the takeover, and the end of the deletion", 1000, 3)
	c.Stop(5 * time.Second)
	await("the broker has the role again", 1, 3)
	tool("zk create /admin/delete_topics/b --yes")
	testenv.Eventually(t, "the broker deletes a topic or fails", func() bool {
		s, ok := program.StatusOf(t, zk)
		return ok && s.Topics == 2 || broker.Printed(brokenLine)
	})
	if broker.Printed(fencedLine) || broker.Printed(brokenLine) || c.Printed("no quiet moment") {
		t.Fatalf("the takeover did not find a quiet moment:\n%s\n%s", c.Output(), broker.Output())
	}

	// The same without the wait.
	c = program.RunController(t, zk, 1000)
	c.AwaitMatch(`(standing by)`)
	beginDeletion("c")
	tool("zk delete /controller --yes")
	c.AwaitMatch(`(elected controller)`)
	link.Release()
	testenv.Eventually(t, "the broker logs that it was fenced", func() bool { return broker.Printed(fencedLine) })
	await("the end of the deletion", 1000, 1)
	c.Stop(5 * time.Second)
	await("the broker has the role again", 1, 1)
	tool("zk create /admin/delete_topics/d --yes")
	testenv.Eventually(t, "the broker fails to delete a topic", func() bool {
		return broker.Printed(brokenLine) && broker.Printed("Error while moving some replicas to ReplicaDeletionStarted state")
	})
	await("the topic is still there", 1, 1)

	broker.leaveKafka(t)
	broker.again(t)
	await("the restarted broker deletes the topic", 1, 0)
}
