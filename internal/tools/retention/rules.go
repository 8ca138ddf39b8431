package retention

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Rules says which records the brokers delete under a topic's settings.
type Rules struct {
	Compact       bool
	Millis, Bytes int64 // negative if there is no limit
	// Brokers delete whole segments, so a log can exceed its limits by this much.
	SegmentMillis, SegmentBytes int64
	// Assumed has the keys for which the brokers' files decide. Kafka's defaults stand in for them.
	Assumed []string
}

// RulesOf reads a topic's settings, and for missing keys the dynamic broker defaults of c.
func RulesOf(config map[string]string, c *zkmeta.Cluster) (r Rules) {
	var defaults map[string]string
	if all := c.BrokerConfigs[zkpaths.DefaultEntity]; all != nil {
		defaults = all.Payload
	}
	value := func(key string) string {
		kind, _ := kafka.TopicConfigFor(key)
		inherited, _ := configkeys.InheritedBy(key)
		v, ok := config[key]
		if !ok {
			v, ok = defaults[inherited.Name]
		}
		if ok && kind.Check(v) == "" {
			return v
		}
		if !strings.HasPrefix(key, "segment.") {
			r.Assumed = append(r.Assumed, key)
		}
		return kind.Default
	}
	number := func(key string) int64 {
		n, _ := strconv.ParseInt(strings.TrimSpace(value(key)), 10, 64) // it was checked
		return n
	}
	policy := kafka.TopicConfig{}.Items(value(Policy))
	r.Compact, r.Millis, r.Bytes = slices.Contains(policy, "compact"), -1, -1
	if slices.Contains(policy, "delete") {
		r.Millis, r.Bytes = number(Time), number(Size)
	}
	r.SegmentMillis, r.SegmentBytes = number("segment.ms"), number("segment.bytes")
	return r
}

// String completes "This deletes ...".
func (r Rules) String() string {
	var parts []string
	if r.Compact {
		parts = append(parts, "all but the last record of each key")
	}
	if r.Millis >= 0 {
		parts = append(parts, "records older than "+Age(r.Millis))
	}
	if r.Bytes >= 0 {
		parts = append(parts, "the oldest records of a partition beyond "+humanize.Bytes(r.Bytes))
	}
	if len(parts) == 0 {
		parts = []string{"nothing"}
	}
	return humanize.Series(parts) + r.Caveat()
}

// Caveat returns a clause to append to whatever follows from r, or "" if r assumes nothing.
func (r Rules) Caveat() string {
	if len(r.Assumed) == 0 {
		return ""
	}
	return ", unless the brokers have their own default for " + strings.Join(r.Assumed, " or ")
}

// Age returns a duration in the unit in which people think of retention.
func Age(millis int64) string {
	const day = 24 * 3600 * 1000
	if millis < 2*day {
		return humanize.Seconds(float64(millis) / 1000)
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", float64(millis)/day), ".0") + " days"
}
