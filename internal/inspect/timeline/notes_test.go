package timeline

import (
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestISRChangesDoNotDisplaceAFault(t *testing.T) {
	r := NewRing()
	r.maxEvents = 10
	r.Noted(eventlog.Note{Time: time.Now(), Event: FaultEvent, Sentence: "broker 2 killed", Brokers: []kafka.BrokerID{2}})
	for range 100 {
		r.Add(Event{Name: ISRChangeEvent})
	}
	if page, _ := r.After(0, 1); page[0].Event().Because != "broker 2 killed" || page[0].Election() {
		t.Errorf("the oldest event is %+v", page[0])
	}
}
