package admincmd

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestToolsFitEightyColumns(t *testing.T) {
	topic := clusteradmin.Topic{Name: "payments.settlement.events.eu-central.v2", ID: kafka.TopicID{1}.String()}
	for n := range int32(20) {
		topic.Partitions = append(topic.Partitions, clusteradmin.Partition{Partition: n, Leader: 1001, Replicas: []kafka.BrokerID{1001, 1002, 1003}, ISR: []kafka.BrokerID{1001, 1002}})
	}
	s := &clusteradmin.Status{Brokers: []clusteradmin.StatusBroker{{ID: 1001, Epoch: 1 << 58, Leads: 20, Replicas: 20, Endpoints: []string{"PLAINTEXT://127.0.0.1:19091", "SSL://127.0.0.1:19092"}}}}
	for _, p := range topic.Partitions {
		s.UnderReplicated = append(s.UnderReplicated, fmt.Sprintf("%s-%d", topic.Name, p.Partition))
	}
	var out strings.Builder
	if err := errors.Join(printTopicBlocks(&out, []clusteradmin.Topic{topic}, true), printSummaries(&out, "table", []clusteradmin.Topic{topic}), printStatus(&out, s, "table")); err != nil {
		t.Fatal(err)
	}
	for line := range strings.SplitSeq(out.String(), "\n") {
		if len(line) > 80 {
			t.Errorf("%d columns: %s", len(line), line)
		}
	}
}
