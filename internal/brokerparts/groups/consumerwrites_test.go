package groups

import (
	"bytes"
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/consumergroup"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// oneTopic is a cluster whose topic t has four partitions.
type oneTopic struct{}

var topicT = consumergroup.Topic{Name: "t", ID: kafka.TopicID{1}, Partitions: 4}

func (oneTopic) Named(name string) (consumergroup.Topic, bool)       { return topicT, name == topicT.Name }
func (oneTopic) WithID(id kafka.TopicID) (consumergroup.Topic, bool) { return topicT, id == topicT.ID }
func (oneTopic) All() []consumergroup.Topic                          { return []consumergroup.Topic{topicT} }
func (oneTopic) Revision() int64                                     { return 1 }

// writeRig is a coordinator whose appends end when and how the test says.
type writeRig struct {
	*Coordinator
	t        *testing.T
	now      time.Time
	log      []byte
	inFlight []Append
	answers  []*kmsg.ConsumerGroupHeartbeatResponse
}

func newWriteRig(t *testing.T, log []byte) *writeRig {
	o, config := DefaultOptions(), consumergroup.DefaultConfig()
	o.MemberID, o.Partitions, config.AssignmentInterval = func() string { return "id" }, func() int32 { return 1 }, 0
	o.Consumer, o.Topics = &config, oneTopic{}
	c, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	r := &writeRig{Coordinator: c, t: t, now: time.UnixMilli(1e12), log: bytes.Clone(log)}
	c.Lead(r.now, 0, 0)
	if err := c.Load(0, log); err != nil {
		t.Fatal(err)
	}
	c.Loaded(r.now, 0)
	return r
}

func joining(member string) *kmsg.ConsumerGroupHeartbeatRequest {
	return &kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: "g", MemberID: member, RebalanceTimeoutMillis: 60_000,
		SubscribedTopicNames: []string{"t"}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{}}
}

func beating(member string, epoch int32) *kmsg.ConsumerGroupHeartbeatRequest {
	return &kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: "g", MemberID: member, MemberEpoch: epoch, RebalanceTimeoutMillis: -1}
}

func (r *writeRig) send(req kmsg.Request) {
	r.inFlight = append(r.inFlight, r.Handle(r.now, Request{Request: req, Reply: func(resp kmsg.Response) {
		if beat, ok := resp.(*kmsg.ConsumerGroupHeartbeatResponse); ok {
			r.answers = append(r.answers, beat)
		}
	}})...)
}

// finish ends all appends with a code.
func (r *writeRig) finish(code kafka.ErrorCode) {
	for len(r.inFlight) > 0 {
		a := r.inFlight[0]
		if reachedLog(code) {
			r.log = append(r.log, a.Batch...)
		}
		r.inFlight = append(r.inFlight[1:], r.Appended(r.now, a.Token, code)...)
	}
}

func (r *writeRig) wait(d time.Duration, code kafka.ErrorCode) {
	for end := r.now.Add(d); ; r.finish(code) {
		at, _ := r.Deadline()
		if at.After(end) {
			r.now = end
			return
		}
		r.now = at
		r.inFlight = append(r.inFlight, r.Tick(at)...)
	}
}

func (r *writeRig) wantAnswers(want ...kafka.ErrorCode) {
	r.t.Helper()
	var got []kafka.ErrorCode
	for _, a := range r.answers {
		got = append(got, kafka.ErrorCode(a.ErrorCode))
	}
	if !reflect.DeepEqual(got, want) {
		r.t.Errorf("the answers are %v, want %v", got, want)
	}
	r.answers = nil
}

// wantLikeItsLog compares the coordinator with one that loads what it has written.
func (r *writeRig) wantLikeItsLog() {
	r.t.Helper()
	if got, want := r.describeConsumers("g"), newWriteRig(r.t, r.log).describeConsumers("g"); !reflect.DeepEqual(got, want) {
		r.t.Errorf("the group is\n%+v\nbut its log has\n%+v", got, want)
	}
}

func TestAnswersWaitUntilTheGroupIsCommitted(t *testing.T) {
	r := newWriteRig(t, nil)
	r.send(joining("a"))
	r.send(beating("a", 2)) // it changes nothing, but shows what the first has changed
	r.wantAnswers()
	r.finish(kafka.RequestTimedOut)
	r.wantAnswers(kafka.CoordinatorNotAvailable, kafka.CoordinatorNotAvailable)
	for _, r := range []*writeRig{r, newWriteRig(t, r.log)} { // neither knows whether followers have the log's end
		r.send(beating("a", 2))
		r.wantAnswers()
		r.finish(kafka.NoError)
		r.send(beating("a", 2))
		r.wantAnswers(kafka.NoError, kafka.NoError)
	}
	r.send(joining("b"))
	r.Resign(r.now, 0, 1)
	r.wantAnswers(kafka.NotCoordinator)
}

func TestRefusedChangesAreUndone(t *testing.T) {
	static := func(req *kmsg.ConsumerGroupHeartbeatRequest) kmsg.Request {
		req.InstanceID = new("i")
		return req
	}
	withPattern, released := joining("c"), beating("a", 2)
	withPattern.SubscribedTopicRegex, released.Topics = new("t.*"), []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	r := newWriteRig(t, nil)
	for _, req := range []kmsg.Request{joining("a"), static(joining("b")), beating("a", 2), released, static(beating("b", 3)), static(beating("b", -2)),
		static(joining("b2")), withPattern, beating("c", -1), beating("a", -1), static(beating("b2", -1))} {
		r.send(req)
		r.finish(kafka.NotEnoughReplicas)
		r.wantLikeItsLog()
		r.send(req)
		r.finish(kafka.NoError)
		r.wantLikeItsLog()
		r.wantAnswers(kafka.CoordinatorNotAvailable, kafka.NoError)
	}
}

func TestMemberThatTakesOverAnInstanceFreesItsOwnPartitions(t *testing.T) {
	r := newWriteRig(t, nil)
	static := func(req *kmsg.ConsumerGroupHeartbeatRequest) kmsg.Request {
		req.InstanceID = new("i")
		return req
	}
	for _, req := range []kmsg.Request{joining("a"), static(joining("b")), static(beating("b", -2)), static(joining("a"))} {
		r.send(req)
		r.finish(kafka.NoError)
	}
	if got := r.answers[3].Assignment.Topics; len(got) != 1 || len(got[0].Partitions) != 4 {
		t.Errorf("the only member gets %+v", got)
	}
	r.wantLikeItsLog()
}

func TestMemberIsRemovedOnceTheLogTakesIt(t *testing.T) {
	r := newWriteRig(t, nil)
	r.send(joining("a"))
	r.finish(kafka.NoError)
	r.wait(time.Minute, kafka.NotEnoughReplicas)
	if d := r.describeConsumers("g"); len(d.Members) != 1 {
		t.Errorf("%+v", d)
	}
	r.wait(time.Second, kafka.NoError)
	if d := r.describeConsumers("g"); d.State != "Empty" {
		t.Errorf("%+v", d)
	}
	r.wantLikeItsLog()
}

func TestRefusedJoinLeavesAClassicGroup(t *testing.T) {
	r := newWriteRig(t, nil)
	r.send(&kmsg.OffsetCommitRequest{Version: 9, Group: "g", Generation: -1,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 7}}}}})
	r.finish(kafka.NoError)
	r.send(joining("a"))
	r.finish(kafka.NotEnoughReplicas)
	if d := r.describe("g"); d.State != "Empty" || len(r.partitions[0].groups["g"].offsets) != 1 {
		t.Errorf("%+v", d)
	}
}

func TestMembersThatVanishLeaveNoMemory(t *testing.T) {
	r := newWriteRig(t, nil)
	heap := func() int64 {
		r.log, r.answers, r.inFlight = nil, nil, nil
		runtime.GC()
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	const members, idBytes = 100, 30_000
	before := heap()
	for n := range members {
		req := joining(fmt.Sprint(n, strings.Repeat("x", idBytes)))
		req.InstanceID, req.SubscribedTopicRegex = &req.MemberID, new(fmt.Sprint("t|", n))
		r.send(req)
		r.finish(kafka.NoError)
	}
	if held := heap() - before; held < members*idBytes {
		t.Fatalf("the members take only %d bytes, so nothing is tested", held)
	}
	r.wait(46*time.Second, kafka.NoError)
	if left := heap() - before; left > members*idBytes/20 {
		t.Errorf("%d bytes are left", left)
	}
	r.wait(r.o.RetentionCheck, kafka.NoError)
	if n := len(r.partitions[0].groups) + len(r.due) + len(r.Coordinator.inFlight); n > 0 {
		t.Errorf("%d groups, deadlines and appends are left", n)
	}
}

func TestHugeSubscriptionsAreRefused(t *testing.T) {
	for name, tc := range map[string]struct {
		names   []string
		pattern string
		want    kafka.ErrorCode
	}{
		"most names":       {names: make([]string, 10_000)},
		"too many names":   {names: make([]string, 10_001), want: kafka.InvalidRequest},
		"too long a name":  {names: []string{strings.Repeat("x", 512<<10+1)}, want: kafka.InvalidRequest},
		"longest pattern":  {pattern: strings.Repeat("x", 8<<10)},
		"too long":         {pattern: strings.Repeat("x", 8<<10+1), want: apierror.InvalidRegularExpression},
		"too many repeats": {pattern: strings.Repeat("(.*a){1000}", 5), want: apierror.InvalidRegularExpression},
		"ends in a quote":  {pattern: `\Qt`},
	} {
		t.Run(name, func(t *testing.T) {
			r, req := newWriteRig(t, nil), joining("a")
			req.SubscribedTopicNames, req.SubscribedTopicRegex = tc.names, &tc.pattern
			r.send(req)
			r.finish(kafka.NoError)
			r.wantAnswers(tc.want)
			if exists := len(r.partitions[0].groups) > 0; exists != (tc.want == kafka.NoError) {
				t.Errorf("the group exists: %v", exists)
			}
		})
	}
}
