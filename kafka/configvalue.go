package kafka

import (
	"math"
	"strconv"
	"strings"
)

// ParseBool parses "true" or "false", ignoring case and surrounding space as Kafka's ConfigDef
// does. For any other value ok is false.
func ParseBool(value string) (v, ok bool) {
	value = strings.TrimSpace(value)
	v = strings.EqualFold(value, "true")
	return v, v || strings.EqualFold(value, "false")
}

// Understood returns the canonical form of a value, as Kafka's ConfigDef prints it: true for
// "True", 5 for " +5", delete,compact for "delete, compact". A value that cannot be parsed is
// only trimmed.
func (t ConfigType) Understood(value string) string {
	value = strings.TrimSpace(value)
	switch t {
	case BooleanConfig:
		if v, ok := ParseBool(value); ok {
			return strconv.FormatBool(v)
		}
	case ShortConfig, IntConfig, LongConfig:
		if n, err := strconv.ParseInt(value, 10, 64); err == nil {
			return strconv.FormatInt(n, 10)
		}
	case DoubleConfig:
		if f, err := strconv.ParseFloat(value, 64); err == nil {
			return javaDouble(f)
		}
	case ListConfig:
		return strings.Join(TopicConfig{}.Items(value), ",")
	}
	return value
}

// javaDouble writes a number as Double.toString does: always with a fraction, and
// with an exponent outside of 0.001 to 10 000 000.
func javaDouble(f float64) string {
	size := math.Abs(f)
	if size == 0 || size >= 1e-3 && size < 1e7 {
		s := strconv.FormatFloat(f, 'f', -1, 64)
		if !strings.Contains(s, ".") {
			s += ".0"
		}
		return s
	}
	mantissa, exponent, ok := strings.Cut(strconv.FormatFloat(f, 'E', -1, 64), "E")
	if !ok {
		return mantissa // infinite
	}
	if !strings.Contains(mantissa, ".") {
		mantissa += ".0"
	}
	n, _ := strconv.Atoi(exponent)
	return mantissa + "E" + strconv.Itoa(n)
}

// UnderstoodTopicConfig returns the canonical form of a topic key's value, or value if the key is unknown.
func UnderstoodTopicConfig(name, value string) string {
	if c, ok := topicConfigs[name]; ok {
		return c.Type.Understood(value)
	}
	return value
}

// UnderstoodTopicConfigs returns a copy of set with canonical values, or nil if set is nil.
func UnderstoodTopicConfigs(set map[string]string) map[string]string {
	if set == nil {
		return nil
	}
	out := make(map[string]string, len(set))
	for name, value := range set {
		out[name] = UnderstoodTopicConfig(name, value)
	}
	return out
}
