package actions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A follower rejoins an ISR as soon as it may copy again. So the story first removes it from many ISRs, and can
// then cause one change whenever it likes. The series of the last step must outlast the maximum delay and two checks.
const (
	batchedPartitions = 20
	burstEnd          = 4 // the third step uses the partitions before this one
	changeGap         = 350 * time.Millisecond
)

// storyTimes replace Kafka's while the story runs. Its texts name them.
var storyTimes = isrnotify.Options{CheckPeriod: 500 * time.Millisecond, Linger: time.Second, MaxDelay: 4 * time.Second}

var errNoAnnouncements = errors.New("from protocol version 2.7 on, leaders send AlterPartition to the controller and announce nothing; " +
	"for this story, start dev with --profile 2.6")

func batching() script {
	return script{name: "batching", topic: "batch", batches: true, title: "ISR changes are announced in batches",
		teaches: "When a leader notifies the controller of its ISR changes: after the linger, or after the maximum delay.",
		recap: "Every 2.5 s, a leader checks whether ISR changes wait. It announces them together if none of its ISRs has changed for 5 s (the linger), " +
			"or if it has announced nothing for 60 s (the maximum delay).",
		steps: []scriptStep{{
			title: "A check and two timers",
			text: "Before Kafka 2.7, a leader writes a new ISR to the state znode itself. The controller watches such a znode only during a reassignment, so the leader also announces the change below /isr_change_notification.\n" +
				"It does that in batches. Every 2.5 s it checks two timers: the linger, 5 s from its latest ISR change, and the maximum delay, 60 s from its latest announcement. If one has run out, it announces all changes that wait.\n" +
				"Until the story ends, broker {a} uses 0.5 s, 1 s and 4 s instead. We create {topic} with 20 partitions that it leads, and write records to them.",
			look: "The checks tick, and the maximum delay runs out. Without an ISR change, there is nothing to announce.", waiting: "the maximum delay runs out",
			plans: func(s stage) []*Plan { return []*Plan{s.traceBatching(), s.create(1, s.a, s.b, s.c), s.load("1")} }, condition: seeIdleChecks,
		}, {
			title: "A change after a quiet time",
			text: "We pause broker {b}, for this topic only. After {lag time}, the leader removes it from all 20 ISRs.\n" +
				"The maximum delay counts from the latest announcement, not from the change, and it has run out already. So the next check announces the changes without a linger. On a quiet cluster, that is the usual case.",
			look: "The announcement comes with the first check after the changes, long before the linger would run out.", waiting: awaitDrop,
			plans: func(s stage) []*Plan { return []*Plan{s.fault("pause", s.b)} }, condition: seeAnnounced(0),
		}, {
			title: "The linger gathers a burst",
			text: "We let broker {b} rejoin one ISR, and wait until that is announced, so that the maximum delay begins anew. Then it rejoins three more in quick succession.\n" +
				"Each change starts the linger again, and the leader waits for a second without any. Until it announces the changes, the controller and all clients still see the old ISRs.",
			look: "Checks pass while the linger runs. The first one after it announces the three changes together.", waiting: "broker {b} rejoins four ISRs",
			plans: func(s stage) []*Plan {
				return append([]*Plan{s.rejoin(0, 0), s.awaitAnnouncement(1)}, s.rejoinInTurn(1, burstEnd)...)
			}, paced: true, follows: 1, condition: seeAnnounced(burstEnd),
		}, {
			title: "The maximum delay ends the wait",
			text: "Broker {b} now rejoins the other 16 ISRs, about three a second. As long as changes keep coming, the linger never runs out.\n" +
				"So that the controller still hears of them, the maximum delay releases all that wait. In Kafka, an old ISR can thus be seen for about a minute.",
			look: "The linger starts again and again. An announcement comes in the middle of the series, when the maximum delay has run out.", waiting: "broker {b} rejoins one ISR after another",
			plans: func(s stage) []*Plan { return s.rejoinInTurn(burstEnd, batchedPartitions) }, paced: true, follows: burstEnd, condition: seeAnnounced(batchedPartitions),
		}}}
}

func (s stage) traceBatching() *Plan {
	return &Plan{act: func(context.Context, *session) error {
		s.endTrace = s.TraceBatching(s.a, storyTimes, s.batches)
		return nil
	}}
}

// rejoin lets broker b copy one partition again, after a while.
func (s stage) rejoin(partition int, after time.Duration) *Plan {
	r := brokers.FaultRequest{Broker: s.b, Op: "resume", Partitions: s.partitionNames()[partition : partition+1]}
	return &Plan{Commands: s.v.faultPlan(r).Commands, act: func(ctx context.Context, v *session) error {
		if err := ctxtime.Sleep(ctx, after); err != nil {
			return err
		}
		err := v.fault(ctx, r)
		if err == nil && partition == batchedPartitions-1 {
			s.paused = kafka.Without(s.paused, []kafka.BrokerID{s.b})
		}
		return err
	}}
}

func (s stage) rejoinInTurn(from, to int) (plans []*Plan) {
	for partition := from; partition < to; partition++ {
		plans = append(plans, s.rejoin(partition, changeGap))
	}
	return plans
}

func (s stage) awaitAnnouncement(rejoined int) *Plan {
	return &Plan{act: func(ctx context.Context, v *session) error {
		return s.await(ctx, v, func(w view) bool { return w.announced(rejoined) })
	}}
}

// announced reports whether broker b is in so many of the topic's ISRs, and their leader has announced every change.
func (w view) announced(inSync int) bool {
	if w.first == nil || slices.ContainsFunc(w.first.Unannounced, func(tp kafka.TopicPartition) bool { return tp.Topic == w.tp.Topic }) {
		return false
	}
	for _, p := range w.first.Partitions {
		if p.Partition.Topic == w.tp.Topic && slices.Contains(p.ISR, w.b) {
			inSync--
		}
	}
	return inSync == 0
}

// seeIdleChecks waits a little longer than the maximum delay, so that the axis shows its end.
func seeIdleChecks(w view) (string, error) {
	a := w.batches.axis()
	return when(w.inSync(w.a, w.b, w.c) && w.flows() && len(a.Checks) > 0 && a.End-a.QuietSince > a.Times.MaxDelay+a.Times.CheckPeriod/2,
		"Broker %d has checked %d times. %s", w.a, len(a.Checks), a.summary())
}

// seeAnnounced does not insist on the promised rule, which a busy machine or another topic can upset. It says which one acted.
func seeAnnounced(inSync int) func(view) (string, error) {
	return func(w view) (string, error) {
		return when(w.announced(inSync), "Broker %d is in %d of the %d ISRs. %s", w.b, inSync, batchedPartitions, w.batches.axis().summary())
	}
}

func (a Axis) summary() string {
	var batches []string
	for _, n := range a.Announcements {
		batches = append(batches, humanize.Counted(n.Changes, "change")+" after the "+n.Timer())
	}
	if batches == nil {
		return "It has had nothing to announce."
	}
	return fmt.Sprintf("Broker %d has announced %s.", a.Broker, humanize.Series(batches))
}

// Timer names the rule that released the announcement.
func (n Announcement) Timer() string {
	if n.By == isrnotify.ByMaxDelay {
		return "maximum delay"
	}
	return "linger"
}
