package elector

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/explain"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/rules/registration"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Kafka's controller must not be deposed while it takes replicas offline: in a deletion, after the failure of a broker
// or a disk, in a controlled shutdown, at the end of a reassignment, and in its own failover. It adds StopReplica
// requests to a batch before it writes the states, and nothing empties that batch if the write is fenced. In every
// later term of that process, each change of a replica's state then fails.
//
// The znodes do not show all such work, and not whether it is stuck, so we ask the controller itself. Its one thread
// handles events in order, and it deletes each ISR change notification that it has handled. We write one that names
// no partition. Once that probe is gone, the work that was queued before it is done, and if it went promptly, little
// can have been queued behind it. The cost does not depend on the number of partitions, and an operation that waits
// for a broker or a copy does not occupy the thread.
//
// One probe is not enough. A failover deletes all notifications before it starts its work, and the event for a leader's
// earlier notification takes ours with it. The event for a second probe is queued only after that.
const (
	quietProbes = 2

	// The pause before each check of a probe doubles. Promptness is counted in checks, because each includes our own
	// round trips, so that a slow ensemble allows more time. promptAge limits that, as after a lost connection.
	firstProbePause   = 10 * time.Millisecond
	longestProbePause = 500 * time.Millisecond
	promptChecks      = 4
	promptAge         = 2 * time.Second
)

// quietWait is the state of a takeover's wait for a quiet moment.
type quietWait struct {
	limit    time.Duration // 0: there is no wait
	deadline time.Time
	reasons  []string // those that were logged
	granted  int64    // the czxid of the /controller that may be deposed

	probe  string // the path of the probe that has not been seen to go, or ""
	sent   time.Time
	checks int // that found it still there

	prompt int // probes in a row that went promptly, while causes stayed the same
	causes workCauses
}

// workCauses is what gives Kafka's controller such work when it changes, as far as ZooKeeper shows it.
type workCauses struct {
	holder             int64 // the czxid of /controller
	brokers, deletions []string
}

func (a workCauses) equal(b workCauses) bool {
	return a.holder == b.holder && slices.Equal(a.brokers, b.brokers) && slices.Equal(a.deletions, b.deletions)
}

// Holder is the present controller.
type Holder struct {
	ID   kafka.BrokerID
	Node zkpaths.Node // /controller, which may be missing
}

// AwaitQuiet makes one check. It returns how long to pause before the next, or 0 if the holder may be deposed now.
func (a *Takeover) AwaitQuiet(ctx context.Context, zk TakeoverSession, holder Holder, clock func() time.Time) (pause time.Duration, err error) {
	w := &a.quiet
	if w.limit == 0 || holder.Node.Code != zkpaths.OK {
		return 0, nil
	}
	nodes, err := zk.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetData, Path: zkpaths.BrokerPath(holder.ID)}})
	if err != nil {
		return 0, err
	}
	// Kafka's controller is always a registered broker.
	if nodes[0].Code != zkpaths.NoNode && !registration.IsControllerRegistration(nodes[0].Data) {
		pause, err = w.check(ctx, zk, holder, clock(), a.problems, a.log.WithField("controller", holder.ID))
		if err != nil || pause > 0 {
			return pause, err
		}
	}
	w.granted, w.prompt = holder.Node.Stat.Czxid, 0
	return 0, nil
}

// check is AwaitQuiet for Kafka's controller.
func (w *quietWait) check(ctx context.Context, zk TakeoverSession, holder Holder, now time.Time,
	problems *problem.Reporter, log logrus.FieldLogger) (pause time.Duration, err error) {
	if w.deadline.IsZero() {
		w.deadline = now.Add(w.limit)
		log.Infof("waiting at most %s for a quiet moment to take over", w.limit)
	}
	if !now.Before(w.deadline) { // a controller that hangs is the one that most needs replacing
		reason := "there was no quiet moment in " + w.limit.String()
		problems.Report(problem.Warning("taking over now, although "+reason, logrus.Fields{"controller": holder.ID}), problem.Problem{
			Subject: subject, Outcome: problem.Accepted, Reason: reason, Brokers: []kafka.BrokerID{holder.ID},
			Remedy: fmt.Sprintf(`restart broker %d if it logs "Controller moved to another broker when moving some replicas"; `+
				"it could not work as controller again (docs/running.md)", holder.ID),
		})
		return 0, nil
	}
	reason, err := w.checkProbe(ctx, zk, holder.Node, now)
	if err != nil || w.prompt == quietProbes {
		return 0, err
	}
	if reason != "" && !slices.Contains(w.reasons, reason) {
		w.reasons = append(w.reasons, reason)
		log.Info("not taking over yet: " + reason)
	}
	if w.probe != "" && w.checks < promptChecks {
		return firstProbePause << w.checks, nil
	}
	return longestProbePause, nil
}

// checkProbe counts the last probe if it is gone, and then sends the next. It returns what delays the takeover, or "".
func (w *quietWait) checkProbe(ctx context.Context, zk TakeoverSession, node zkpaths.Node, now time.Time) (reason string, err error) {
	if w.probe != "" {
		nodes, err := zk.Read(ctx, []zkpaths.Read{{Op: zkpaths.Exists, Path: w.probe}})
		if err != nil {
			return "", err
		}
		if nodes[0].Code != zkpaths.NoNode {
			w.checks++
			if w.checks >= promptChecks {
				reason = "the controller is busy or hangs; it has not handled our empty notification in " + zkpaths.ISRNotifications
			}
			return reason, nil
		}
	}
	lists, err := zk.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetChildren, Path: zkpaths.BrokerIDs}, {Op: zkpaths.GetChildren, Path: zkpaths.DeleteTopics}})
	if err != nil {
		return "", err
	}
	causes := workCauses{node.Stat.Czxid, lists[0].Children, lists[1].Children}
	switch {
	case w.probe == "" || w.checks >= promptChecks || now.Sub(w.sent) > promptAge:
		w.prompt = 0
	case !causes.equal(w.causes):
		w.prompt, reason = 0, "the controller, the registered brokers or the topics to delete have just changed"
	default:
		w.prompt++
	}
	w.probe, w.sent, w.checks, w.causes = "", now, 0, causes
	if w.prompt == quietProbes {
		return "", nil
	}
	write := zkpaths.Write{Op: zkpaths.CreateSequential, Path: zkpaths.ISRNotificationPrefix, Data: explain.ProbeData}
	out, err := zk.Write(ctx, zkpaths.Unfenced, []zkpaths.Write{write})
	if err != nil {
		return "", err
	}
	if !out[0].OK() {
		return "cannot find out whether the controller is busy: " + out[0].Error(write.Path).Error(), nil
	}
	w.probe = out[0].Path
	return reason, nil
}
