package quota

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Unlimited is Kafka's default for the rates of throttles.
const Unlimited = math.MaxInt64

// Limit is the setting of a Throttle.
type Limit struct {
	BytesPerSecond int64 // or Unlimited; 0 lets one read pass in each Window
	Window         Window
}

// Throttle limits the bytes that a broker copies for one purpose: as a leader, as a follower, or
// between log directories. Copying goes on until the rate is exceeded, and pauses while it is. The
// zero value has no limit.
type Throttle struct {
	limit   Limit
	limited bool
	rate    Rate
}

// Set changes the limit. What was recorded still counts, unless the Window changes.
func (t *Throttle) Set(l Limit) {
	if l.Window != t.limit.Window {
		t.Forget()
	}
	t.limit, t.limited = l, l.BytesPerSecond != Unlimited
}

// Limited reports whether there is a limit.
func (t *Throttle) Limited() bool { return t.limited }

// Forget drops what was recorded and keeps the limit, as a restart does.
func (t *Throttle) Forget() { t.rate = Rate{} }

// Record counts bytes that were copied.
func (t *Throttle) Record(now time.Time, bytes int) {
	if t.limited && bytes > 0 {
		t.rate.Record(t.limit.Window, now, float64(bytes))
	}
}

// Exceeded reports whether copying must pause. Unlike a client's rate, this one is measured over
// the history that there is, at least one period (Kafka's SimpleRate).
func (t *Throttle) Exceeded(now time.Time) bool {
	if !t.limited {
		return false
	}
	sum, elapsed := t.rate.total(t.limit.Window, now)
	return sum/(float64(max(elapsed, t.limit.Window.millis()))/1000) > float64(t.limit.BytesPerSecond)
}

// Replicas is the set of a topic's partitions that are throttled on one broker. The zero value is empty.
type Replicas struct {
	all        bool
	partitions map[int32]bool
}

// Has reports whether a partition is in the set.
func (r Replicas) Has(partition int32) bool { return r.all || r.partitions[partition] }

// ParseReplicas returns what a list such as leader.replication.throttled.replicas says of a
// broker. The list is * or PARTITION:BROKER pairs. With an error, the result has the valid pairs.
func ParseReplicas(list string, broker kafka.BrokerID) (r Replicas, err error) {
	if strings.TrimSpace(list) == "*" {
		return Replicas{all: true}, nil
	}
	for pair := range strings.SplitSeq(list, ",") {
		if pair = strings.TrimSpace(pair); pair == "" {
			continue
		}
		left, right, _ := strings.Cut(pair, ":")
		partition, err1 := strconv.ParseUint(left, 10, 31)
		id, err2 := strconv.ParseUint(right, 10, 31)
		switch {
		case err1 != nil || err2 != nil:
			err = fmt.Errorf("%.40q is not PARTITION:BROKER", pair)
		case kafka.BrokerID(id) != broker:
		case r.partitions == nil:
			r.partitions = map[int32]bool{int32(partition): true}
		default:
			r.partitions[int32(partition)] = true
		}
	}
	return r, err
}
