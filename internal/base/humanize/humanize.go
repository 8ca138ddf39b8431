// Package humanize formats counts, lists, sizes and broker ids for messages, logs and tables.
package humanize

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
)

// Counted returns "1 replica" or "2 replicas".
func Counted(n int, noun string) string { return Plural(n, noun, noun+"s") }

// Plural is Counted for an irregular noun: "1 child" or "2 children".
func Plural(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return strconv.Itoa(n) + " " + many
}

// Series returns "a, b and c".
func Series(parts []string) string {
	if last := len(parts) - 1; last > 0 {
		return strings.Join(parts[:last], ", ") + " and " + parts[last]
	}
	return strings.Join(parts, "")
}

// List returns the first eight items, separated by commas, and the number of the others: one
// event may concern a hundred thousand partitions.
func List[T any](items []T) string {
	const limit = 8
	names := slicesx.Map(items[:min(len(items), limit)], func(item T) string { return fmt.Sprint(item) })
	text := strings.Join(names, ", ")
	if len(items) > limit {
		text += fmt.Sprintf(" and %d more", len(items)-limit)
	}
	return text
}

// Number returns an id or another integer in decimal.
func Number[T ~int | ~int32](n T) string { return strconv.Itoa(int(n)) }

// Broker returns "broker 1".
func Broker[ID ~int32](id ID) string { return "broker " + Number(id) }

// Brokers names brokers in a sentence: "broker 1", or "brokers 1, 2 and 3".
func Brokers[ID ~int32](ids []ID) string {
	switch len(ids) {
	case 0:
		return "no broker"
	case 1:
		return Broker(ids[0])
	default:
		return "brokers " + Series(slicesx.Map(ids, Number))
	}
}

// BrokerList formats an ISR, a replica list or another list of brokers for people: "[1,2]", or
// "[]". The brackets keep a single id from reading as a count.
func BrokerList[ID ~int32](ids []ID) string { return "[" + BrokerIDs(ids) + "]" }

// BrokerIDs returns "1,2,3", for the value of a flag and for columns that copy Kafka's tools.
func BrokerIDs[ID ~int32](ids []ID) string { return strings.Join(slicesx.Map(ids, Number), ",") }

// Bytes returns a size such as "1.4 GiB".
func Bytes(n int64) string {
	units, size := []string{"B", "KiB", "MiB", "GiB", "TiB"}, float64(n)
	for size >= 1024 && len(units) > 1 {
		units, size = units[1:], size/1024
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", size), ".0") + " " + units[0]
}

// Seconds returns a duration such as "3 min".
func Seconds(s float64) string {
	switch {
	case s < 120:
		return fmt.Sprintf("%.0f s", math.Ceil(s))
	case s < 7200:
		return fmt.Sprintf("%.0f min", s/60)
	case s < 48*3600:
		return fmt.Sprintf("%.1f h", s/3600)
	}
	return fmt.Sprintf("%.1f days", s/(24*3600))
}
