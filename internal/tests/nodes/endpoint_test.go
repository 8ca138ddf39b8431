package nodes

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/tests/samereply"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func askNode[R kmsg.Response](t *testing.T, n samereply.Node, req kmsg.Request) R {
	t.Helper()
	c, err := wire.Dial(t.Context(), n.Addr, wire.DialOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	resp, err := c.Request(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	return resp.(R)
}

func configsOfNode(t *testing.T, n samereply.Node, kind kmsg.ConfigResourceType, name string) map[string]string {
	t.Helper()
	req := &kmsg.DescribeConfigsRequest{Version: 1, Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name, ConfigNames: []string{}}}}
	values := map[string]string{}
	for _, c := range askNode[*kmsg.DescribeConfigsResponse](t, n, req).Resources[0].Configs {
		if c.Value != nil {
			values[c.Name] = *c.Value
		}
	}
	return values
}

func TestControllerAnswersForItself(t *testing.T) {
	node := startBeside(t, 1, nil).controller
	own := configsOfNode(t, node, kmsg.ConfigResourceTypeBroker, "900")
	if own["default.replication.factor"] != "1" || !strings.HasPrefix(own["inter.broker.protocol.version"], "3.9") || own["broker.id"] != "900" {
		t.Errorf("its configuration: %v", own)
	}
	groups := askNode[*kmsg.DescribeGroupsResponse](t, node, &kmsg.DescribeGroupsRequest{Groups: []string{"g"}}).Groups
	if len(groups) != 1 || groups[0].Group != "g" || kafka.ErrorCode(groups[0].ErrorCode) != kafka.NotCoordinator {
		t.Errorf("groups: %+v", groups)
	}
}

func TestCreateTopicsReturnsConfigurations(t *testing.T) {
	node := startBeside(t, 1, nil).controller
	for _, validateOnly := range []bool{true, false} {
		req := &kmsg.CreateTopicsRequest{Version: 5, TimeoutMillis: 60000, ValidateOnly: validateOnly, Topics: []kmsg.CreateTopicsRequestTopic{
			{Topic: "set", NumPartitions: 1, ReplicationFactor: 1, Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "cleanup.policy", Value: new("compact")}}},
			{Topic: "plain", NumPartitions: 1, ReplicationFactor: 1}, {Topic: "alike", NumPartitions: 1, ReplicationFactor: 1}}}
		for _, row := range askNode[*kmsg.CreateTopicsResponse](t, node, req).Topics {
			value, source := "delete", kmsg.ConfigSourceDefaultConfig
			if row.Topic == "set" {
				value, source = "compact", kmsg.ConfigSourceDynamicTopicConfig
			}
			if len(row.Configs) != 36 || *row.Configs[0].Value != value || row.Configs[0].Source != int8(source) {
				t.Errorf("validate-only %v: %+v", validateOnly, row)
			}
		}
	}
}

// Tools show these messages, and scripts compare them.
func TestCreateTopicsHasKafkasMessages(t *testing.T) {
	node := startBeside(t, 1, nil).controller
	create := func(topic kmsg.CreateTopicsRequestTopic) *string {
		req := &kmsg.CreateTopicsRequest{Version: 4, TimeoutMillis: 60000, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
		return askNode[*kmsg.CreateTopicsResponse](t, node, req).Topics[0].ErrorMessage
	}
	orders := kmsg.CreateTopicsRequestTopic{Topic: "orders", NumPartitions: 1, ReplicationFactor: 1}
	create(orders)
	for want, topic := range map[string]kmsg.CreateTopicsRequestTopic{
		"Topic 'orders' already exists.":                          orders,
		"Replication factor: 3 larger than available brokers: 1.": {Topic: "t", NumPartitions: 1, ReplicationFactor: 3},
		"Null value not supported for topic configs: a,b":         {Topic: "t", Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "a"}, {Name: "b"}}},
		"partitions should be a consecutive 0-based integer sequence": {Topic: "t", NumPartitions: -1, ReplicationFactor: -1,
			ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Partition: 1, Replicas: []int32{1}}}},
	} {
		if got := create(topic); got == nil {
			t.Errorf("no refusal, want %q", want)
		} else if *got != want {
			t.Errorf("%q, want %q", *got, want)
		}
	}
}

func TestBrokerLoggers(t *testing.T) {
	nodes := startBeside(t, 1, nil)
	for id, node := range map[string]samereply.Node{"900": nodes.controller, "1": nodes.brokers[0]} {
		for _, c := range []struct {
			id, logger, level string
			validateOnly      bool
			want              kafka.ErrorCode
		}{
			{id, "root", "WARN", false, kafka.NoError}, {id, "root", "INFO", true, kafka.NoError}, {id, "root", "LOUD", false, kafka.InvalidConfig},
			{id, "kafka", "INFO", false, kafka.InvalidConfig}, {"77", "root", "INFO", false, kafka.InvalidRequest},
		} {
			req := &kmsg.IncrementalAlterConfigsRequest{ValidateOnly: c.validateOnly, Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
				ResourceType: kmsg.ConfigResourceTypeBrokerLogger, ResourceName: c.id,
				Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: c.logger, Value: &c.level}}}}}
			code := kafka.ErrorCode(askNode[*kmsg.IncrementalAlterConfigsResponse](t, node, req).Resources[0].ErrorCode)
			if loggers := configsOfNode(t, node, kmsg.ConfigResourceTypeBrokerLogger, id); code != c.want || loggers["root"] != "WARN" {
				t.Errorf("%s, %+v: %s, then %v", node.Name, c, code, loggers)
			}
		}
	}
}

func TestMaxConnections(t *testing.T) {
	node := startBeside(t, 1, brokerport.Settings{"max.connections": "5"}).brokers[0]
	served := 0
	connect := func() {
		c, err := wire.Dial(t.Context(), node.Addr, wire.DialOptions{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		if _, err := c.APIVersions(t.Context()); err == nil {
			served++
		}
	}
	// The controller keeps up to two connections, but may have more for a moment after a broker has started.
	testenv.Eventually(t, "three connections are served", func() bool {
		connect()
		return served >= 3
	})
	for range 5 {
		connect()
	}
	if served > 5 {
		t.Errorf("%d connections were served", served)
	}
}
