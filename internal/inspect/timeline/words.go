package timeline

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const clockLayout = "15:04:05.000"

// join joins the parts that are not empty.
func join(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), separator)
}

// BrokersText returns "broker 1" or "brokers 1 and 2". Of many brokers, it names the first few.
func BrokersText(ids []kafka.BrokerID) string {
	if len(ids) <= tableRows {
		return humanize.Brokers(ids)
	}
	return "brokers " + humanize.List(ids)
}

// LeaderText returns a leader's id, or "none".
func LeaderText(id kafka.BrokerID) string {
	if id < 0 {
		return "none"
	}
	return strconv.Itoa(int(id))
}

// ControllerText returns "controller 1", or "the controller" if the id is unknown.
func ControllerText(id kafka.BrokerID) string {
	if id < 0 {
		return "the controller"
	}
	return fmt.Sprintf("controller %d", id)
}

// brokerIn returns the id in a value that may have been decoded from JSON, or unknown.
func brokerIn(v any) kafka.BrokerID {
	switch id := v.(type) {
	case kafka.BrokerID:
		return id
	case int32:
		return kafka.BrokerID(id)
	case float64:
		return kafka.BrokerID(id)
	}
	return unknown
}

// Sent returns which requests went to which brokers, such as "UpdateMetadata to broker 1", or "".
func (e *Event) Sent() string { return requestsText(recipients(e.Requests)) }

// title identifies an event within a sentence.
func (e *Event) title() string {
	switch {
	case e.Zxid != "":
		return fmt.Sprintf("transaction %s, %s", e.Zxid, e.Name)
	case e.Seq == 0:
		return "reported by " + BrokersText(e.Brokers)
	}
	return fmt.Sprintf("event %d, %s", e.Seq, e.Name)
}

func (c *Change) text() string {
	leader, isr := LeaderText(c.To.Leader), humanize.BrokerList(c.To.ISR)
	if c.From != nil && c.From.Leader != c.To.Leader {
		leader = LeaderText(c.From.Leader) + " -> " + leader
	}
	if c.From != nil && !slices.Equal(c.From.ISR, c.To.ISR) {
		isr = humanize.BrokerList(c.From.ISR) + " -> " + isr
	}
	if c.To.Epoch != unknown {
		leader += fmt.Sprintf(", epoch %d", c.To.Epoch)
	}
	cause := c.Cause
	if c.Unclean {
		cause = "unclean"
	} else if c.EmptiesISR() {
		cause = "its last member has no folder"
	}
	return fmt.Sprintf("%s: leader %s, ISR %s (%s)", c.Name(), leader, isr, cause)
}

// recipients groups requests by kind.
func recipients(requests []Request) map[string][]kafka.BrokerID {
	to := map[string][]kafka.BrokerID{}
	for _, r := range requests {
		to[r.Kind] = append(to[r.Kind], r.To)
	}
	for kind, ids := range to {
		slices.Sort(ids)
		to[kind] = slices.Compact(ids)
	}
	return to
}

func toldText(to map[string][]kafka.BrokerID) string {
	if len(to) == 0 {
		return ""
	}
	return "sent " + requestsText(to)
}

func requestsText(to map[string][]kafka.BrokerID) string {
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(to)) {
		parts = append(parts, kind+" to "+BrokersText(to[kind]))
	}
	return strings.Join(parts, ", ")
}
