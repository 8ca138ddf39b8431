package badinput

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// user writes znodes by hand, and reads only the timeline.
type user struct {
	t     *testing.T
	w     *sim.World
	ring  *timeline.Ring
	read  uint64         // the last event that answers has returned
	last  kafka.BrokerID // controller
	story []string
}

// newUser returns the user of brokers 1 to 3, with the topics pay and orders.
func newUser(t *testing.T, seed int64, opts controller.Options) *user {
	w, err := sim.NewWorld(seed, opts)
	if err != nil {
		t.Fatal(err)
	}
	u := &user{t: t, w: w, ring: timeline.NewRing(), last: 100}
	for id := range kafka.BrokerID(3) {
		u.must(w.Start(id+1, nil))
	}
	u.startController()
	u.write(zkpaths.TopicPath("pay"), `{"version":1,"partitions":{"0":[1,2],"1":[2,3]}}`)
	u.write(zkpaths.TopicPath("orders"), `{"version":1,"partitions":{"0":[3,1]}}`)
	u.expect()
	return u
}

func (u *user) must(err error) {
	u.t.Helper()
	if err != nil {
		u.fail("%v", err)
	}
}

func (u *user) fail(format string, args ...any) {
	u.t.Helper()
	u.t.Fatalf("%s\non %s, after\n%s", fmt.Sprintf(format, args...), u.w.Options.Version, strings.Join(u.story, "\n"))
}

func (u *user) startController() {
	u.last++
	c := u.w.Candidate(u.last)
	c.Controller().AddDecisionObserver(u.ring.Observer(fmt.Sprint(u.last), u.last, func() []kafka.Broker { return c.Controller().State().Brokers() }))
	c.Put(events.Startup{})
	u.settle()
}

func (u *user) failover() {
	u.story = append(u.story, "failover")
	u.w.Crash(u.last)
	u.startController()
}

func (u *user) settle() {
	u.t.Helper()
	for range 3 {
		u.must(u.w.Stabilize())
		u.w.Advance(time.Second)
	}
	u.must(u.w.Stabilize())
}

func (u *user) exists(path string) bool {
	_, _, code := u.w.ZK.Tree.GetData(zkserver.Who{}, path)
	return code == zkserver.OK
}

// put creates a znode, or sets it if it exists.
func (u *user) put(path, data string) {
	u.t.Helper()
	op, verb := zkserver.Op{Path: path, Data: []byte(data), ACL: zkserver.OpenACL()}, "create"
	if u.exists(path) {
		op.Kind, op.Version, verb = zkserver.OpSet, zkserver.AnyVersion, "set"
	}
	u.story = append(u.story, verb+" "+path+" "+data)
	if res := u.w.ZK.Write(u.w.Admin, op); res.Code != zkserver.OK {
		u.fail("ZooKeeper answers %v", res.Code)
	}
}

func (u *user) write(path, data string) {
	u.t.Helper()
	u.put(path, data)
	u.settle()
}

// rewrite sets a znode to the data that it has.
func (u *user) rewrite(path string) {
	u.t.Helper()
	data, _, _ := u.w.ZK.Tree.GetData(zkserver.Who{}, path)
	u.write(path, string(data))
}

func (u *user) remove(path string) {
	u.story = append(u.story, "deleteall "+path)
	u.w.ZK.RemoveAll(u.w.Admin, path)
	u.settle()
}

// answers returns the problems that the timeline has gained since the last call.
func (u *user) answers() (all []problem.Problem) {
	var kept []*timeline.Kept
	kept, u.read = u.ring.After(u.read, math.MaxInt)
	for _, k := range kept {
		for _, p := range k.Event().Problems {
			all, u.story = append(all, p), append(u.story, "  "+timeline.ProblemText(p))
			if !p.Ended && (p.Reason == "" || p.Remedy == "") {
				u.fail("a problem lacks its reason or its remedy")
			}
		}
	}
	return all
}

// expect demands that the new problems begin with these texts, in order.
func (u *user) expect(want ...string) {
	u.t.Helper()
	u.compare("the timeline has gained", slicesx.Map(u.answers(), timeline.ProblemText), want)
}

// expectUnresolved is expect for the problems that still last.
func (u *user) expectUnresolved(want ...string) {
	u.t.Helper()
	u.compare("unresolved are", slicesx.Map(u.ring.Unresolved(math.MaxUint64), func(p timeline.Unresolved) string { return timeline.ProblemText(p.Problem) }), want)
}

func (u *user) compare(what string, got, want []string) {
	u.t.Helper()
	if !slices.EqualFunc(got, want, strings.HasPrefix) {
		u.fail("%s %q, want %q", what, got, want)
	}
}

// serves reports whether a partition has exactly these replicas in ZooKeeper and on its leader.
func (u *user) serves(tp kafka.TopicPartition, replicas ...kafka.BrokerID) bool {
	data, _, _ := u.w.ZK.Tree.GetData(zkserver.Who{}, zkpaths.TopicPath(tp.Topic))
	topic, _ := zkpaths.DecodeTopic(tp.Topic, data)
	stored := slices.ContainsFunc(topic.Partitions, func(p zkpaths.PartitionAssignment) bool {
		return p.Partition == tp.Partition && p.Equal(kafka.ReplicaAssignment{Replicas: replicas})
	})
	l, ok := u.w.Leadership(tp)
	if !stored || !ok || u.w.Brokers[l.Leader] == nil {
		return false
	}
	hosted := u.w.Brokers[l.Leader].Hosted[tp]
	return hosted != nil && slices.Equal(hosted.Replicas, replicas)
}

func (u *user) expectServed(name string, replicas ...kafka.BrokerID) {
	u.t.Helper()
	tp, err := kafka.ParseTopicPartition(name)
	u.must(err)
	if u.answers(); !u.serves(tp, replicas...) {
		u.fail("%s is not served by %v", tp, replicas)
	}
}
