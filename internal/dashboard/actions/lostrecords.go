package actions

import (
	"context"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func lostRecords() script {
	const pausing = "We pause both followers, for this partition only. "
	return script{name: "lost-records", topic: "acks", records: true, title: "acks=1 loses records",
		teaches: "How an acknowledged record can vanish in an ordinary election, and why acks=all prevents that.",
		recap: "With acks=1 the leader answers before any follower has the record, so the record can die with it. " +
			"With acks=all the producer gets no answer until the whole ISR has it, and sends it again to the new leader.",
		steps: []scriptStep{{
			title: "A producer asks for acks=1",
			text: "We create {topic} with three replicas, and a producer writes the orders 1 to 3. With acks=1, the leader acknowledges a record as soon as its own log has it.\n" +
				"The followers copy it a moment later, so normally all is well.",
			look: "Each replica has a column, with the newest record on top. All three have the orders, below the high watermark.", waiting: awaitRecords,
			plans: func(s stage) []*Plan { return []*Plan{s.create(2, s.a, s.b, s.c), s.order("1", 1)} }, condition: seeOrdersCopied,
		}, {
			title: "Only the leader has the next ones",
			text: pausing + "That holds the moment before they copy, and the story keeps them in the ISR while you read.\n" +
				"The producer writes the orders 4 to 6. They are acknowledged, so it forgets them.",
			look: "Only broker {a} has the new orders. They are above the high watermark, so no consumer has seen them.", waiting: "broker {a} acknowledges the orders",
			plans: func(s stage) []*Plan { return append(s.pauseFollowers(), s.order("1", 4)) }, condition: seeAcknowledgedAlone,
		}, {
			title: "Broker {a} dies",
			text: "We kill broker {a}, which affects your other topics on it too, and let the followers go on.\n" +
				"The controller elects broker {b}. That is a clean election, since it is in the ISR. But the ISR promises only the records below the high watermark.",
			look: "The new leader's log ends before the orders 4 to 6, and the timeline reports them as lost.", waiting: awaitLeader,
			plans: stage.killLeader, condition: seeLoss,
		}, {
			title: "The logs diverge",
			text:  "The producer has seen no error, and goes on with the orders 7 to 9. Broker {b} gives them the next offsets of its own log, in leader epoch 1.",
			look:  "The offsets 3 to 5 have two records each. They differ in their leader epoch.", waiting: awaitRecords,
			plans: func(s stage) []*Plan { return []*Plan{s.order("1", 7)} }, condition: seeDiverged,
		}, {
			title: "Broker {a} drops the last copy",
			text: "Broker {a} returns as a follower. {truncation} It copies the rest.\n" +
				"Then we make it the leader again with a preferred election, to repeat the run.",
			look: "The three logs agree, and none has the orders 4 to 6.", waiting: "broker {a} starts, catches up and is elected",
			plans: func(s stage) []*Plan { return []*Plan{s.fault("start", s.a), s.electPreferred()} }, condition: seeTruncated,
		}, {
			title: "The same with acks=all",
			text:  pausing + "The producer writes the orders 10 to 12 with acks=all. The leader appends them, but does not answer until the whole ISR has them.",
			look:  "Again only broker {a} has the new orders. This time the producer still holds them too.", waiting: "broker {a} appends the orders",
			plans: func(s stage) []*Plan { return append(s.pauseFollowers(), s.order("all", 10)) }, condition: seeUnanswered,
		}, {
			title: "Broker {a} dies again",
			text:  "The controller elects broker {b}, which lacks the orders as before. But the producer's request has failed, so it sends them again, to the new leader.",
			look:  "Brokers {b} and {c} have the orders 10 to 12, in a new epoch. The timeline reports no further loss.", waiting: "the producer finds the new leader",
			plans: stage.killLeader, condition: seeNothingLost,
		}}}
}

func (s stage) pauseFollowers() []*Plan {
	return []*Plan{s.lagTime(readingTime), s.fault("pause", s.b), s.fault("pause", s.c)}
}

func (s stage) killLeader() []*Plan {
	return []*Plan{s.fault("kill", s.a), s.fault("resume", s.b), s.fault("resume", s.c)}
}

// electPreferred waits until broker a is in sync, and then lets it lead.
func (s stage) electPreferred() *Plan {
	return &Plan{Commands: s.v.viaZooKeeper("elect preferred", s.tp.String()), act: func(ctx context.Context, v *session) error {
		if err := s.await(ctx, v, func(w view) bool { return w.inSync(s.a, s.b, s.c) }); err != nil {
			return err
		}
		e, err := clusteradmin.PredictElection(ctx, v.admin(), false, []kafka.TopicPartition{s.tp})
		if err == nil && len(e.Needed) > 0 { // the periodic election may have come first
			_, err = v.admin().Elect(ctx, e)
		}
		return err
	}}
}

// loss returns the timeline's words about the records that the election of the present leader has lost, or "".
func (w view) loss() string {
	e := w.latest(func(e *timeline.Event) bool {
		return e.Name == timeline.RecordsLostEvent && e.Losses[0].Election.LeaderEpoch == w.state.LeaderEpoch
	})
	if e == nil {
		return ""
	}
	return e.Because
}

func seeOrdersCopied(w view) (string, error) {
	return w.whenAcked(3, w.committed(3, w.a, w.b, w.c), "3 orders are acknowledged, and all of the ISR %s has them.", w.isr())
}

func seeAcknowledgedAlone(w view) (string, error) {
	return w.whenAcked(6, w.inSync(w.a, w.b, w.c) && w.log(w.a).End == 6, "6 orders are acknowledged. The log of broker %d ends at 6, and the high watermark is %d.",
		w.a, w.log(w.a).HighWatermark)
}

func seeLoss(w view) (string, error) {
	loss := w.loss()
	return when(w.inSync(w.b, w.c) && loss != "", "%s.", loss)
}

func seeDiverged(w view) (string, error) {
	return w.whenAcked(9, w.committed(6, w.b, w.c), "9 orders are acknowledged, but consumers can read only 6.")
}

func seeTruncated(w view) (string, error) {
	return when(w.state.Leader == w.a && w.committed(6, w.a, w.b, w.c), "Broker %d leads again, and the ISR is %s. The orders 4 to 6 are gone for good.", w.a, w.isr())
}

func seeUnanswered(w view) (string, error) {
	return w.whenAcked(9, w.inSync(w.a, w.b, w.c) && w.log(w.a).End > 6, "The log of broker %d ends at %d, and none of the new orders is acknowledged.", w.a, w.log(w.a).End)
}

func seeNothingLost(w view) (string, error) {
	return w.whenAcked(12, w.committed(9, w.b, w.c) && w.loss() == "", "Broker %d has acknowledged the orders 10 to 12, and none of them is lost.", w.state.Leader)
}
