package eventlog

import (
	"encoding/json"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// marshalRedacted encodes part of an event. Only new topics carry configurations.
func marshalRedacted(v any) (json.RawMessage, error) {
	topics, ok := v.([]events.NewTopic)
	if !ok {
		return json.Marshal(v)
	}
	topics = slices.Clone(topics)
	for i, t := range topics {
		clean, leftOut := zkmeta.Redact(zkpaths.ConfigTopics, zkpaths.EncodeConfig(t.Configs))
		if leftOut == nil {
			continue
		}
		var err error
		if topics[i].Configs, err = zkpaths.DecodeConfig(zkpaths.ConfigTopics, clean); err != nil {
			return nil, err
		}
	}
	return json.Marshal(topics)
}
