package consumergroup

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// fixedTopics are topics that never change, by name.
type fixedTopics map[string]Topic

func (f fixedTopics) Named(name string) (Topic, bool) {
	t, ok := f[name]
	return t, ok
}

func (f fixedTopics) WithID(kafka.TopicID) (Topic, bool) { panic("only Describe needs it") }
func (f fixedTopics) All() []Topic                       { return slices.Collect(maps.Values(f)) }
func (f fixedTopics) Revision() int64                    { return 1 }

// crowd is the size of a group. If it is uneven, each member but the first leaves out one topic.
type crowd struct {
	members, topics, partitions int
	uneven                      bool
}

var crowdTime = time.UnixMilli(1e12)

// gather lets the members join at one moment, so only the first gets a target.
func (c crowd) gather(tb testing.TB) *Group {
	topics := fixedTopics{}
	for n := range c.topics {
		name := fmt.Sprint("t", n)
		topics[name] = Topic{Name: name, ID: kafka.TopicID{byte(n >> 8), byte(n)}, Partitions: int32(c.partitions)}
	}
	g, all := New("g", new(DefaultConfig()), topics), slices.Sorted(maps.Keys(topics))
	for n := range c.members {
		names := all
		if c.uneven && n > 0 {
			names = slices.Delete(slices.Clone(all), n%c.topics, n%c.topics+1)
		}
		req := &kmsg.ConsumerGroupHeartbeatRequest{MemberID: fmt.Sprint(n), SubscribedTopicNames: names}
		if _, refusal := g.Heartbeat(crowdTime, Heartbeat{Authorized: Authorized{ConsumerGroupHeartbeatRequest: req}}); refusal != nil {
			tb.Fatal(refusal)
		}
		g.Take()
	}
	return g
}

// Each member that comes or goes raises the epoch, so going through all subscriptions would be quadratic.
func TestNewEpochDoesNotGoThroughTheMembers(t *testing.T) {
	allocations := func(members int) float64 {
		g := crowd{members: members, topics: 10, partitions: 1}.gather(t)
		return testing.AllocsPerRun(10, func() {
			g.raiseEpoch("a test")
			g.Take()
		})
	}
	if few, many := allocations(2), allocations(200); many > 2*few {
		t.Errorf("an epoch takes %g allocations with 2 members, and %g with 200", few, many)
	}
}

func TestSubscribesFollowsTheMembers(t *testing.T) {
	g := crowd{members: 2, topics: 2, partitions: 1, uneven: true}.gather(t)
	g.fence("a test", g.members["0"])
	if !g.Subscribes("t0") || g.Subscribes("t1") {
		t.Errorf("the member with t0 is left, but the group has %v", g.names)
	}
	if g.Take().Undo(); !g.Subscribes("t1") {
		t.Errorf("the member with t1 is back, but the group has %v", g.names)
	}
}

// BenchmarkLargeGroup reports how long each phase of a group's life holds up the broker.
func BenchmarkLargeGroup(b *testing.B) {
	for _, c := range []crowd{
		{1000, 1, 1000, false}, {1000, 200, 10, false}, {1000, 200, 10, true}, {1, 10_000, 1, false}, {1, 1, 100_000, false},
		{2, 10_000, 10, true}, {2, 10, 10_000, true},
	} {
		b.Run(fmt.Sprintf("%+v", c), func(b *testing.B) {
			timed := func(unit string, phase func()) {
				began := time.Now()
				phase()
				b.ReportMetric(float64(time.Since(began).Milliseconds()), unit)
			}
			for b.Loop() {
				var g *Group
				timed("ms/joins", func() { g = c.gather(b) })
				timed("ms/assignment", func() { g.assign(crowdTime.Add(time.Second)) })
				timed("ms/expiry", func() {
					for g.Size() > 0 {
						g.Take()
						g.Expire(crowdTime.Add(time.Hour))
					}
				})
			}
		})
	}
}
