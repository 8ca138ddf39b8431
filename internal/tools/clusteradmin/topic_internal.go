package clusteradmin

import (
	"context"
	"maps"

	"github.com/zkcontroller/zkcontroller/internal/tools/internaltopic"
	"github.com/zkcontroller/zkcontroller/internal/tools/retention"
)

// Internal reports whether Kafka itself owns the topic.
func (t Topic) Internal() bool {
	return internaltopic.Is(t.Name)
}

// ProtectInternalSettings is internaltopic.ProtectRecords for a change of some keys. It reads the topic's settings only if
// the verdict depends on them.
func ProtectInternalSettings(ctx context.Context, admin Reader, topic string, set map[string]string, drop []string) error {
	if !internaltopic.Is(topic) || !retention.MayDeleteMore(set, drop) {
		return nil
	}
	topics, err := admin.DescribeTopics(ctx, []string{topic}, false)
	if err != nil || len(topics) == 0 { // the change itself reports a missing topic
		return err
	}
	if err := admin.AddDetails(ctx, topics); err != nil && topics[0].Config == nil {
		return err
	}
	after := map[string]string{}
	maps.Copy(after, topics[0].Config)
	maps.Copy(after, set)
	for _, key := range drop {
		delete(after, key)
	}
	return internaltopic.ProtectRecords(topic, topics[0].Config, after)
}
