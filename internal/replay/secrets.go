package replay

import (
	"encoding/json"
	"strings"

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

// redactError cuts an error about a configuration after the name of a secret key, since the value may follow.
func redactError(text string) string {
	if !strings.Contains(text, zkpaths.Config+"/") {
		return text
	}
	parts := strings.Split(text, `"`)
	for i, part := range parts[:len(parts)-1] {
		if survey.SecretKey(part) {
			return strings.Join(parts[:i+1], `"`) + `": (left out)`
		}
	}
	return text
}
