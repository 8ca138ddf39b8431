package guide

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// advisor turns facts into a status.
type advisor struct {
	*facts
	*Status
	o      Options
	errors []report.Finding // of the check
}

func decide(f *facts, o Options) *Status {
	s := Unread(f.check)
	s.Phase, s.Findings, s.Exit = f.check.Phase, []report.Finding{}, report.OK
	s.Brokers, s.Controllers = append(s.Brokers, f.brokers(o.Configs)...), append(s.Controllers, f.controllers...)
	active, known := f.zk.Controller.Payload.Broker, s.Phase == phase.DualWrite || s.Phase == phase.Copying
	if f.quorum.Known {
		active, known = f.quorum.Value.leader, true
	}
	for i := range s.Controllers {
		s.Controllers[i].Active = known && s.Controllers[i].ID == active
	}
	a := &advisor{f, s, o, slicesx.Filter(f.check.Findings, func(f report.Finding) bool { return f.Severity == report.Error })}
	s.Finished = a.allFinal() && f.quorum.Known && len(f.zk.Brokers) == 0 && len(a.brokersIn(readiness.KRaftMode)) == len(a.Brokers)
	s.Obstacles = a.obstacles()
	s.MayFinalize = len(s.Obstacles) == 0
	if s.MayFinalize {
		s.NotChecked = []report.Gap{{What: "whether clients, tools or monitoring still use ZooKeeper", How: "list its sessions with the four-letter word cons"}}
	}
	s.Next = a.next()
	if s.Next.Name == Repair {
		s.Exit = report.Findings
	}
	return s
}

func (a *advisor) brokersIn(modes ...readiness.Mode) (ids []kafka.BrokerID) {
	for _, b := range a.Brokers {
		if slices.Contains(modes, b.Mode) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

func (a *advisor) controllersIn(modes ...readiness.Mode) (ids []kafka.BrokerID) {
	for _, c := range a.Controllers {
		if slices.Contains(modes, c.Mode) {
			ids = append(ids, c.ID)
		}
	}
	return ids
}

func (a *advisor) cutOffBrokers() (ids []kafka.BrokerID) {
	for _, b := range a.Brokers {
		if a.cutOff[b.ID] {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// finalizing reports whether a controller without the migration's settings explains why nothing is written to ZooKeeper.
func (a *advisor) finalizing() bool {
	return a.Phase == phase.Silent && a.controllersIn(Final) != nil
}

func (a *advisor) allFinal() bool {
	return a.finalizing() && len(a.controllersIn(Final)) == len(a.Controllers)
}

// named returns "broker 1" or "brokers 1 and 2".
func named(kind string, ids []kafka.BrokerID) string {
	return strings.Replace(humanize.Brokers(ids), "broker", kind, 1)
}

// obstacles returns why the next controller must not restart with its final file.
func (a *advisor) obstacles() []string {
	found := []string{}
	add := func(is bool, format string, args ...any) {
		if is {
			found = append(found, fmt.Sprintf(format, args...))
		}
	}
	about := func(kind string, ids []kafka.BrokerID, what string) {
		add(ids != nil, "%s: %s", named(kind, ids), what)
	}
	switch {
	case a.Finished:
		return []string{"the migration is finalized already"}
	case a.Phase != phase.DualWrite && !a.finalizing():
		return []string{fmt.Sprintf("the phase is %s, not %s", a.Phase, phase.DualWrite)}
	}
	var inZooKeeper []kafka.BrokerID
	for _, b := range a.Brokers {
		if a.zk.Broker(b.ID) != nil || b.Mode == readiness.ZooKeeperMode || b.Mode == readiness.MigrationMode {
			inZooKeeper = append(inZooKeeper, b.ID)
		}
	}
	about("broker", inZooKeeper, "not in KRaft mode yet")
	about("broker", a.brokersIn(readiness.Down), "down")
	about("broker", a.brokersIn(Unknown), "mode not confirmed")
	about("broker", a.cutOffBrokers(), "cut off from the KRaft controller")
	about("controller", a.controllersIn(readiness.Down), "down")
	about("controller", a.controllersIn(Unknown), "mode not confirmed")
	add(len(a.Brokers) == 0, "no broker is known")
	add(a.outOfSync() > 0, "%s not fully in sync", humanize.Plural(a.outOfSync(), "partition is", "partitions are"))
	if len(found) > 0 {
		return found // the rest would only repeat these
	}
	add(a.controllersIn(readiness.MigrationMode) == nil, "no controller is known to run in migration mode")
	add(!a.answers.Topics.Known, "no broker has listed the topics")
	found = append(found, a.quorumFaults()...)
	if a.o.Configs != nil {
		for _, id := range a.controllersIn(readiness.MigrationMode) {
			if fault := a.o.Configs.FinalFault(id); fault != "" {
				found = append(found, fault)
			}
		}
	}
	if a.Phase == phase.DualWrite { // later, the znodes are out of date
		add(len(a.errors) > 0, "kraft check finds %s", humanize.Counted(len(a.errors), "error"))
		if len(found) == 0 && !a.check.MayFinalize {
			return append(found, a.check.Obstacles...)
		}
	}
	return found
}

// quorumFaults returns why the quorum might not survive the restart of a controller.
func (a *advisor) quorumFaults() (faults []string) {
	if !a.quorum.Known {
		return []string{fmt.Sprintf("the quorum's leader was not heard: %v", a.quorum.Err)}
	}
	if len(a.Controllers) != len(a.quorum.Value.caughtUp) {
		faults = append(faults, "controller.quorum.voters does not list the quorum's members, so they could not all be asked")
	}
	for _, c := range a.Controllers {
		if !a.quorum.Value.caughtUp[c.ID] {
			faults = append(faults, fmt.Sprintf("controller %d has not caught up with the leader", c.ID))
		}
	}
	return faults
}
