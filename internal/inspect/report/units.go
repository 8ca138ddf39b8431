package report

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/kafka"
)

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
	}
	return fmt.Sprintf("%.1f h", s/3600)
}

// BrokerIDs formats a list of brokers as Kafka's tools do: "1,2,3".
func BrokerIDs(ids []kafka.BrokerID) string {
	words := make([]string, len(ids))
	for i, id := range ids {
		words[i] = strconv.Itoa(int(id))
	}
	return strings.Join(words, ",")
}
