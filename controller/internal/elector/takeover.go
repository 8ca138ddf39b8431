package elector

import (
	"context"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// TakeoverSession is the controller's session.
type TakeoverSession interface {
	Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error)
	Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error)
}

// Takeover decides when a controller with Options.TakeOver may depose the present one. Kafka's controllers never depose
// each other; an operator deletes /controller, and any broker may win. A process makes only one takeover, or two such
// candidates would depose each other forever.
type Takeover struct {
	log      logrus.FieldLogger
	problems *problem.Reporter
	pending  bool
	quiet    quietWait
}

// NewTakeover returns a Takeover that is pending if it is wanted. It waits at most limit for a quiet moment, and not at all if
// that is 0.
func NewTakeover(wanted bool, limit time.Duration, problems *problem.Reporter, log logrus.FieldLogger) *Takeover {
	return &Takeover{log: log, problems: problems, pending: wanted, quiet: quietWait{limit: limit}}
}

// Pending reports whether the takeover is still to be carried out.
func (a *Takeover) Pending() bool { return a.pending }

// Elected ends the attempt, whether or not there was a controller to depose.
func (a *Takeover) Elected() { a.pending = false }

// Refuse ends the attempt of a controller that may not lead now. Hours later, it would come as a surprise.
func (a *Takeover) Refuse() {
	if a.pending {
		a.reportRefusal("not taking over, now or later", "this controller may not lead the cluster now")
	}
	a.pending = false
}

const subject = "the takeover"

func (a *Takeover) reportRefusal(message, reason string) {
	a.problems.Report(problem.Warning(message, nil), problem.Problem{Subject: subject, Outcome: problem.Refused,
		Reason: reason, Remedy: "restart with --take-over when nothing keeps it on standby"})
}

// Targets reports whether the takeover is to be carried out against the holder of /controller. The attempt ends if
// that is a KRaft controller, or may be one.
func (a *Takeover) Targets(controller zkpaths.Node) bool {
	if !a.pending {
		return false
	}
	if holder, err := zkpaths.DecodeController(controller.Data); err != nil || holder.KRaftEpoch != zkpaths.NoKRaftEpoch {
		a.pending = false
		const reason = "/controller belongs to a KRaft controller, or cannot be read"
		a.reportRefusal("not taking over: "+reason, reason)
	}
	return a.pending
}

// MayDepose is Targets for the last read before the claim. The quiet moment must have been that of this holder: one
// that came later is in its failover.
func (a *Takeover) MayDepose(controller zkpaths.Node) bool {
	if !a.Targets(controller) {
		return false
	}
	return a.quiet.limit == 0 || a.quiet.granted == controller.Stat.Czxid
}
