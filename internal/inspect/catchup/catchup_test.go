package catchup

import (
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const mib, gib = 1 << 20, 1 << 30

var t0 = kafka.TopicPartition{Topic: "t"}

// storing returns brokers 1, 2, ... with those sizes of t-0. One with a negative size does not answer.
func storing(sizes ...int64) *brokermeta.Cluster {
	c := new(brokermeta.Cluster)
	for i, size := range sizes {
		b := brokermeta.Broker{ID: kafka.BrokerID(i + 1), Release: kafka.V3_9IV0}
		if size >= 0 {
			b.LogDirs = brokermeta.Known([]brokermeta.LogDir{{Replicas: []brokermeta.Replica{{TopicPartition: t0, Size: size}}}})
		}
		c.Brokers = append(c.Brokers, b)
	}
	return c
}

func read(leader, follower int64) Reading {
	return Measure([]Replica{{Partition: t0, Broker: 2, Leader: 1}}, storing(leader, follower), nil)
}

func TestByThrottle(t *testing.T) {
	const follower, leader = "follower.replication.throttled.", "leader.replication.throttled."
	for name, c := range map[string]struct {
		entity, role, rate, listed string
		want                       string
	}{
		"the wrong unit":       {"2", follower, "50", "0:2", "broker 2 has 20 MiB left to copy, which would take 4.9 days at its throttle of 50 bytes a second"},
		"a default":            {zkpaths.DefaultEntity, follower, "50", "0:3", "broker 3 has 20 MiB left to copy, which would take 4.9 days at its throttle of 50 bytes a second"},
		"shared by followers":  {"1", leader, "400", "*", "broker 1 has 40 MiB left to send, which would take 29.1 h at its throttle of 400 bytes a second"},
		"under a day":          {"2", follower, "400", "*", ""},
		"another partition":    {"2", follower, "50", "1:2", ""},
		"a rate of the leader": {"1", follower, "50", "*", ""},
		"no number":            {"2", follower, "50MB", "*", ""},
	} {
		zk := &zkmeta.Cluster{BrokerConfigs: map[string]*zkmeta.Value[map[string]string]{c.entity: {Payload: map[string]string{c.role + "rate": c.rate}}}}
		config := map[string]string{c.role + "replicas": c.listed}
		r := Measure([]Replica{{t0, 2, 1, config}, {t0, 3, 1, config}}, storing(21*mib, mib, mib), zk)
		if got := ByThrottle(r).String(); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestUnknownSizesAreNotGuessed(t *testing.T) {
	for id, r := range map[kafka.BrokerID]Reading{1: read(-1, 5), 2: read(gib, -1)} {
		if !slices.Equal(r.Unknown, []kafka.BrokerID{id}) || r.Left() != 0 {
			t.Errorf("broker %d is silent: %d bytes left, and unknown are %v", id, r.Left(), r.Unknown)
		}
	}
}

func TestHistory(t *testing.T) {
	for name, c := range map[string]struct {
		pause    time.Duration
		readings []Reading
		want     State
	}{
		"one reading":               {Interval, []Reading{read(9, 5)}, Fine},
		"one pause":                 {Interval, []Reading{read(9, 5), read(9, 5)}, Undecided},
		"two pauses":                {time.Second, []Reading{read(9, 5), read(9, 5), read(9, 5)}, Stopped},
		"after progress":            {Interval, []Reading{read(9, 1), read(9, 5), read(9, 5), read(9, 5)}, Stopped},
		"without the leader's size": {Interval, []Reading{read(-1, 5), read(-1, 5), read(-1, 5)}, Stopped},
		"the leader answers again":  {Interval, []Reading{read(-1, 0), read(gib, mib), read(gib, 2*mib)}, Fine},
		"the leader grows faster":   {Interval, []Reading{read(100, 0), read(200, 10), read(300, 20)}, Outrun},
		"for a moment":              {time.Second, []Reading{read(100, 0), read(200, 10), read(300, 20)}, Undecided},
		"level with the leader":     {Interval, []Reading{read(100, 100), read(200, 200), read(300, 300)}, Fine},
		"a crawl":                   {Interval, []Reading{read(gib, 0), read(gib, 1000), read(gib, 2000)}, Slow},
		"retention":                 {Interval, []Reading{read(900, 500), read(990, 510), read(600, 100)}, Fine},
		"done":                      {Interval, []Reading{read(9, 5), read(9, 5), {}}, Fine},
	} {
		var h History
		for _, r := range c.readings {
			h.Add(r, c.pause)
		}
		if got := h.Of(2); got.State != c.want {
			t.Errorf("%s: got %+v, want state %d", name, got, c.want)
		}
	}
}

// A throttled follower fetches a window's worth at once. No timing of the readings may make that look bad.
func TestBursts(t *testing.T) {
	const rate, windowSeconds = 10 * mib, int64(window / time.Second)
	for traffic, want := range map[int64]bool{0: false, rate / 2: false, rate * 95 / 100: false, 2 * rate: true} {
		for offset := range windowSeconds {
			var h History
			for n := range int64(2 * maxSteps) {
				now := offset + n*int64(Interval/time.Second)
				h.Add(read(10*gib+traffic*now, now/windowSeconds*windowSeconds*rate), Interval)
				if got := h.Worst(); n >= 2 && (got.State >= Slow) != want {
					t.Fatalf("%d bytes a second are written; after %d s: %+v", traffic, now, got)
				}
			}
		}
	}
}
