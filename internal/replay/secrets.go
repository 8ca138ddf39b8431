package replay

import (
	"encoding/json"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/survey"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// marshalRedacted encodes part of an event. Only new topics carry configurations.
func marshalRedacted(v any) (json.RawMessage, error) {
	data, err := json.Marshal(v)
	if _, ok := v.([]events.NewTopic); ok {
		data, _ = survey.Redact(zkpaths.ConfigTopics, data)
	}
	return data, err
}
