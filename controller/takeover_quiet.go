package controller

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/decide"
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

// quietMoment reports whether the holder of /controller may be deposed now. If not, the election is tried again soon.
func (c *Controller) quietMoment(ctx context.Context, holder kafka.BrokerID, node zkpaths.Node) (bool, error) {
	w := &c.candidacy.quiet
	if w.limit == 0 || node.Code != zkpaths.OK {
		return true, nil
	}
	registration, err := c.readOne(ctx, zkpaths.GetData, zkpaths.BrokerPath(holder), false)
	if err != nil {
		return false, err
	}
	// Kafka's controller is always a registered broker.
	if registration.Code != zkpaths.NoNode && !decide.IsControllerRegistration(registration.Data) {
		if over, err := c.waitIsOver(ctx, holder, node); err != nil || !over {
			return false, err
		}
	}
	w.granted, w.prompt = node.Stat.Czxid, 0
	return true, nil
}

// waitIsOver makes one check, and schedules the next unless the holder is quiet or the time is up.
func (c *Controller) waitIsOver(ctx context.Context, holder kafka.BrokerID, node zkpaths.Node) (bool, error) {
	w, now, log := &c.candidacy.quiet, c.opts.Now(), c.log.WithField("controller", holder)
	if w.deadline.IsZero() {
		w.deadline = now.Add(w.limit)
		log.Infof("waiting at most %s for a quiet moment to take over", w.limit)
	}
	if !now.Before(w.deadline) { // a controller that hangs is the one that most needs replacing
		log.WithField("remedy", fmt.Sprintf(`restart broker %d if it logs "Controller moved to another broker when moving some replicas"; `+
			"it could not work as controller again (docs/running.md)", holder)).
			Warnf("taking over now, although there was no quiet moment in %s", w.limit)
		return true, nil
	}
	reason, err := c.checkProbe(ctx, node, now)
	if err != nil || w.prompt == quietProbes {
		return err == nil, err
	}
	if reason != "" && !slices.Contains(w.reasons, reason) {
		w.reasons = append(w.reasons, reason)
		log.Info("not taking over yet: " + reason)
	}
	pause := longestProbePause
	if w.probe != "" && w.checks < promptChecks {
		pause = firstProbePause << w.checks
	}
	c.scheduleElection(pause, events.Reelect{})
	return false, nil
}

// checkProbe counts the last probe if it is gone, and then sends the next. It returns what delays the takeover, or "".
func (c *Controller) checkProbe(ctx context.Context, node zkpaths.Node, now time.Time) (reason string, err error) {
	w := &c.candidacy.quiet
	if w.probe != "" {
		n, err := c.readOne(ctx, zkpaths.Exists, w.probe, false)
		if err != nil {
			return "", err
		}
		if n.Code != zkpaths.NoNode {
			w.checks++
			if w.checks >= promptChecks {
				reason = "the controller is busy or hangs; it has not handled our empty notification in " + zkpaths.ISRNotifications
			}
			return reason, nil
		}
	}
	lists, err := c.read(ctx, []zkpaths.Read{{Op: zkpaths.GetChildren, Path: zkpaths.BrokerIDs}, {Op: zkpaths.GetChildren, Path: zkpaths.DeleteTopics}})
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
	write := zkpaths.Write{Op: zkpaths.CreateSequential, Path: zkpaths.ISRNotificationPrefix, Data: zkpaths.EncodeISRNotification(nil)}
	out, err := recordingStore{c}.Write(ctx, zkpaths.Unfenced, []zkpaths.Write{write})
	if err != nil {
		return "", err
	}
	if !out[0].OK() {
		return "cannot find out whether the controller is busy: " + out[0].Error(write.Path).Error(), nil
	}
	w.probe = out[0].Path
	return reason, nil
}

// allows reports whether the wait was for this holder of /controller. One that came later is in its failover.
func (w *quietWait) allows(node zkpaths.Node) bool {
	return w.limit == 0 || w.granted == node.Stat.Czxid
}
