package setting

import (
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Adopted returns the index of the value that a controller which is no broker takes from the brokers' files, or -1
// if none is valid. Where they differ, as during a rolling restart, the first of the most cautious values wins: false,
// the highest number, or the oldest protocol version. A value that the operator gave the controller goes before it.
func Adopted(key string, files []string) int {
	k, _ := configkeys.Find(key)
	best := -1
	for i, value := range files {
		if value != "" && k.Check(value) == "" && (best < 0 || moreCautious(k, value, files[best])) {
			best = i
		}
	}
	return best
}

func moreCautious(k configkeys.Key, a, b string) bool {
	a, b = strings.TrimSpace(a), strings.TrimSpace(b)
	if on, isSwitch := kafka.ParseBool(a); isSwitch {
		other, _ := kafka.ParseBool(b)
		return !on && other
	}
	if k.Whole() {
		x, _ := strconv.ParseInt(a, 10, 64)
		y, _ := strconv.ParseInt(b, 10, 64)
		return x > y
	}
	x, errA := kafka.ParseProtocolVersion(a)
	y, errB := kafka.ParseProtocolVersion(b)
	return errA == nil && (errB != nil || x.Less(y))
}
