package clusteradmin

import (
	"context"
	"fmt"
	"io"

	"github.com/zkcontroller/zkcontroller/internal/admin/zkwait"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// WarnOfUnknownKeys warns of each key to delete that Kafka does not define and a topic does not set.
// Brokers report success for such a key; through ZooKeeper the deletion fails, and needs no warning.
// Topics whose settings cannot be read are skipped.
func WarnOfUnknownKeys(ctx context.Context, admin Reader, topics, keys []string, notes io.Writer) {
	unknown := slicesx.Filter(keys, func(key string) bool {
		_, defined := kafka.TopicConfigFor(key)
		return !defined
	})
	a, throughBrokers := admin.(ByRequest)
	if !throughBrokers || len(unknown) == 0 {
		return
	}
	// Under the shared limit, an unanswered look-up would keep the deletion from being sent.
	a.Client.Unanswered = new(zkwait.Limit)
	defer a.Client.Unanswered.Close()
	node, err := a.controller(ctx)
	if err != nil {
		return
	}
	entities := slicesx.Map(topics, func(name string) entity { return entity{topic: name} })
	settings, _ := describeConfigs(ctx, node, entities, nil, isOverride)
	for _, e := range entities {
		config, described := settings[e]
		for _, key := range unknown {
			if _, isSet := config[key]; described && !isSet {
				report.PrintLine(notes, fmt.Sprintf("warning: topic %s has no setting %q, so nothing is removed for that key; check its spelling", e.topic, key))
			}
		}
	}
}
