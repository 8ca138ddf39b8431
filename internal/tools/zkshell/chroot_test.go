package zkshell

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestChecksApplyBelowAChroot(t *testing.T) {
	const otherReplicas = `{"version":2,"partitions":{"0":[7],"1":[7]}}`
	g := treetest.Healthy()
	g.Topic("controller_epoch", treetest.IDs{11})
	s := serve(t, treetest.Below("/prod/kafka", g.Tree))
	for refusal, r := range map[string]Request{
		"in the cluster at /prod/kafka: /brokers/topics/pay: broker 11 leads pay-0": set("/prod/kafka/brokers/topics/pay", otherReplicas),

		"seen epoch 5":     set("/prod/kafka/controller_epoch", "4"),
		"invalid-json":     set("/prod/kafka/config/topics/pay", "{"),
		"the topic exists": remove("/prod/kafka/config/topics/pay"),
		"11 leads":         set("/prod/kafka/brokers/topics/controller_epoch", otherReplicas),
	} {
		write(t, s, r, refusal)
	}
	write(t, s, create("/prod/kafka/notes", "{"), "")
	write(t, s, create("/prod/controller_epoch", "not Kafka's"), "")
	write(t, s, forced(set("/prod/kafka/brokers/topics/pay", otherReplicas)), "")

	const path, config = "/prod/kafka/config/topics/pay", `{"version":1,"config":{"retention.ms":"7"}}`
	c, err := Prepare(t.Context(), s, set(path, config))
	if err != nil {
		t.Fatal(err)
	}
	if c.Path != path || !strings.Contains(c.Note, "--sequential /prod/kafka/config/changes/") {
		t.Errorf("the change names %s, with the note %q", c.Path, c.Note)
	}
	if _, err := c.Apply(t.Context()); err != nil {
		t.Fatal(err)
	}
	if n, err := lookUp(t.Context(), s, zkpaths.GetData, path); err != nil || string(n.Data) != config {
		t.Errorf("the znode has %q: %v", n.Data, err)
	}
}

func TestKRaftIsNoticedBelowAChroot(t *testing.T) {
	g := treetest.Healthy()
	g.Set(zkpaths.Controller, zkpaths.EncodeController(zkpaths.ControllerNode{Broker: 3000, KRaftEpoch: 1}))
	write(t, serve(t, treetest.Below("/kafka", g.Tree)), create("/kafka/admin/delete_topics/pay", ""), "a KRaft controller")
}
