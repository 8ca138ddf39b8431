package timeline

import (
	"reflect"
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
)

// A new event would otherwise appear under its name in Kafka's code.
func TestEveryEventHasWords(t *testing.T) {
	silent := map[string]bool{"Inspect": true, "Describe": true, "ListPartitionReassignments": true, "AllocateProducerIds": true, "ArmTopics": true}
	for _, kind := range controller.EventTypes() {
		e := Event{Name: reflect.Zero(kind).Interface().(events.Event).Name()}
		if byName[e.Name].words == "" && !e.IsAnswer() && !silent[e.Name] {
			t.Errorf("%s has no row in byName", e.Name)
		}
	}
}
