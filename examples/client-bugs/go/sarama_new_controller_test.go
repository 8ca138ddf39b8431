package bugs_test

import (
	"testing"

	"github.com/Shopify/sarama"
)

// https://github.com/IBM/sarama/pull/1586
//
// The admin client keeps sending to a broker that is no longer the controller.
func TestNewController(t *testing.T) {
	kafka := startCluster(t)
	config := sarama.NewConfig()
	config.Version = sarama.V2_1_0_0
	admin, err := sarama.NewClusterAdmin(kafka.bootstrap(), config)
	check(t, err)
	defer admin.Close()
	detail := &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: 3}
	check(t, admin.CreateTopic("orders", detail, false))

	var now struct{ Controller int }
	kafka.call("GET", "cluster", "", &now)
	kafka.fault("expire-session", now.Controller)

	if err := admin.CreateTopic("audit", detail, false); err != nil {
		t.Fatalf("create a topic under the new controller: %v", err)
	}
}
