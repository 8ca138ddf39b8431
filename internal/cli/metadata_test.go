package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/security/clientconfig"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
)

// awaitMetadata waits until every registered broker reports the leaders and replicas
// that are in ZooKeeper. A client may ask any of them.
func awaitMetadata(ctx context.Context, zk string) error {
	tick := time.Tick(10 * time.Millisecond)
	for deadline := time.Now().Add(time.Minute); ; <-tick {
		if err := checkMetadata(ctx, zk); err == nil || time.Now().After(deadline) {
			return err
		}
	}
}

func checkMetadata(ctx context.Context, zk string) error {
	var s clusteradmin.Status
	var want []clusteradmin.Topic
	for line, into := range map[string]any{"status": &s, "topics describe": &want} {
		var out strings.Builder
		if err := run(ctx, strings.Fields(line+" -o json --zookeeper "+zk), &out); err != nil {
			return fmt.Errorf("%s: %w\n%s", line, err, &out)
		}
		if err := json.Unmarshal([]byte(out.String()), into); err != nil {
			return err
		}
	}
	for _, b := range s.Brokers {
		client, err := clusteradmin.NewClient(strings.TrimPrefix(b.Endpoints[0], "PLAINTEXT://"), time.Minute, clientconfig.Config{})
		if err != nil {
			return err
		}
		got, err := clusteradmin.ByRequest{Client: client}.ListTopics(ctx) // the first request goes to the bootstrap server
		client.Close()
		if err != nil {
			return err
		}
		if !slices.EqualFunc(got, want, sameLeadersAndReplicas) {
			return fmt.Errorf("broker %d has %+v, want %+v", b.ID, got, want)
		}
	}
	return nil
}

func sameLeadersAndReplicas(a, b clusteradmin.Topic) bool {
	return a.Name == b.Name && slices.EqualFunc(a.Partitions, b.Partitions, func(p, q clusteradmin.Partition) bool {
		return p.Leader == q.Leader && slices.Equal(p.Replicas, q.Replicas)
	})
}
