package configkeys

import (
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// laterBounds has the keys whose lower bound was raised: the earlier one, and the first release known to have the present one.
var laterBounds = map[string]struct {
	least int64
	since kafka.ProtocolVersion
}{
	"flush.messages":      {0, kafka.V3_3IV0},
	"retention.ms":        {-1 << 63, kafka.V2_4IV0},
	"segment.index.bytes": {0, kafka.V3_3IV0},
	"segment.ms":          {0, kafka.ProtocolVersion{Major: 2}},
}

// CheckStoredTopicValue returns why brokers cannot load a value from a topic's znode, or "", and the first release
// that cannot. Brokers ignore keys that they do not know.
func CheckStoredTopicValue(key, value string) (why string, since kafka.ProtocolVersion) {
	known, ok := kafka.TopicConfigFor(key)
	value = strings.TrimSpace(value)
	if !ok || known.Check(value) == "" || tolerated(key, value, known) {
		return "", kafka.ProtocolVersion{}
	}
	since = TopicKeySince(key)
	if n, err := strconv.ParseInt(value, 10, 64); err == nil && n < 4 {
		if bound, raised := laterBounds[key]; raised && n >= bound.least {
			since = bound.since
		}
	}
	return known.Check(value), since
}

// tolerated reports whether a broker can load a value that TopicConfig.Check refuses.
func tolerated(key, value string, known kafka.TopicConfig) bool {
	switch {
	case key == kafka.RemoteStorage: // it depends on the brokers' files
		_, isBool := kafka.ParseBool(value)
		return isBool
	case key == "message.format.version":
		value = MessageFormatName(value)
	case strings.HasSuffix(key, ".throttled.replicas"):
		value = strings.TrimRight(value, ",")
	case known.Type == kafka.DoubleConfig: // Java's literals
		value = strings.TrimRight(value, "dDfF")
	}
	return known.Check(value) == ""
}

// MessageFormatName returns the part of a message.format.version that Kafka looks up. It ignores the patch number and
// what follows it.
func MessageFormatName(value string) string {
	parts, significant := strings.Split(value, "."), 2
	if parts[0] == "0" {
		significant = 3
	}
	return strings.Join(parts[:min(significant, len(parts))], ".")
}
