package timeline

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Inventory is a Sink that notes what a source has, to tell those who ask for something else.
type Inventory struct {
	Warnings    []string
	events      int
	first, last time.Time
	kinds       map[string]bool
	topics      map[string][2]int32 // the lowest and the highest partition
	brokers     map[kafka.BrokerID]bool
}

// Warn implements Sink.
func (v *Inventory) Warn(text string) {
	const most = 20
	if len(v.Warnings) == most {
		text = "further warnings are left out"
	}
	if len(v.Warnings) <= most {
		v.Warnings = append(v.Warnings, text)
	}
}

// Add implements Sink.
func (v *Inventory) Add(e Event) {
	if v.events++; v.events == 1 {
		v.first, v.kinds, v.topics, v.brokers = e.Time, map[string]bool{}, map[string][2]int32{}, map[kafka.BrokerID]bool{}
	}
	if e.Time.Before(v.first) {
		v.first = e.Time
	}
	if e.Time.After(v.last) {
		v.last = e.Time
	}
	v.kinds[e.Name] = true
	for _, id := range e.Brokers {
		v.brokers[id] = true
	}
	for _, c := range e.Changes {
		span, ok := v.topics[c.Topic]
		if !ok {
			span[0] = c.Partition
		}
		v.topics[c.Topic] = [2]int32{min(span[0], c.Partition), max(span[1], c.Partition)}
		for _, id := range c.To.ISR {
			v.brokers[id] = true
		}
	}
}

// Describe says what the source has of the kinds that f asks for.
func (v *Inventory) Describe(f Filter) string {
	if v.events == 0 {
		return "it has no events"
	}
	parts := []string{fmt.Sprintf("it has %s from %s to %s", humanize.Counted(v.events, "event"), v.first.Local().Format(time.DateTime), v.last.Local().Format(time.DateTime))}
	if span, ok := v.topics[f.Topic]; ok {
		parts = append(parts, fmt.Sprintf("partitions between %s-%d and %[1]s-%[3]d", f.Topic, span[0], span[1]))
	} else if f.Topic != "" {
		parts = append(parts, "topics: "+namesOrNone(slices.Sorted(maps.Keys(v.topics))))
	}
	if f.Broker != nil {
		parts = append(parts, "brokers: "+namesOrNone(slicesx.Map(slices.Sorted(maps.Keys(v.brokers)), humanize.Number)))
	}
	if f.Event != "" {
		parts = append(parts, "events: "+strings.Join(slices.Sorted(maps.Keys(v.kinds)), ", "))
	} else if len(parts) == 1 && !f.All {
		parts = append(parts, "--all includes those without effect")
	}
	return report.Printable(strings.Join(parts, "; "))
}

func namesOrNone(names []string) string { return cmp.Or(humanize.List(names), "none") }
