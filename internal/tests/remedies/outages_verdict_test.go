package remedies

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// outageFailure is a way in which an outage can end badly.
type outageFailure string

const (
	lostRecord    outageFailure = "LOST"
	circle        outageFailure = "CIRCLE"
	deadEnd       outageFailure = "DEAD END"
	failedCommand outageFailure = "FAILED"
	notCured      outageFailure = "NOT CURED"
	lostGuard     outageFailure = "GUARD LOST"
	needlessStop  outageFailure = "HEALTHY BROKER STOPPED"
	unknownAdvice outageFailure = "UNKNOWN"
)

const (
	maxRounds = 30
	// Each wait is twice as long as the last, and together they outlast the 10 minutes that doctor gives a deletion.
	maxWaits = 4
)

// outageResult is what one outage adds to the summary.
type outageResult struct {
	failure                         outageFailure
	steps, acknowledged, lostBefore int
	chores                          map[report.CheckKind]int
}

func (o *onCall) fail(kind outageFailure, format string, args ...any) {
	o.t.Helper()
	o.failure = kind
	o.t.Fatalf("%s: %s", kind, fmt.Sprintf(format, args...))
}

// shift is an outage from the first run of doctor on.
type shift struct {
	*onCall
	usual    []report.Finding // of the healthy cluster
	followed map[string]int   // how often, by the advice and the state that it was followed in
}

// beginShift lets an outage happen.
func beginShift(t *testing.T, n outage, result *outageResult) *shift {
	result.chores = map[report.CheckKind]int{}
	o := &onCall{site: newSite(t, n), outageResult: result, diskless: map[kafka.BrokerID]bool{}}
	s := &shift{onCall: o, followed: map[string]int{}}
	if n.standing != nil {
		n.standing(s.scene)
		s.settle()
	}
	s.usual = s.probeOnce().Findings
	if i := slices.IndexFunc(s.usual, func(f report.Finding) bool { return f.Severity == report.Error }); i >= 0 {
		t.Fatalf("the healthy cluster has the error %s: %s", s.usual[i].Name, s.usual[i].Says)
	}
	s.sufferFaults()
	s.lostBefore, s.acknowledged = s.writeOff(), len(s.records)
	if n.probe {
		s.askBrokers(nil)
	}
	return s
}

// probeOnce runs doctor --probe, whatever flags the operator has come to use.
func (s *shift) probeOnce() doctor.Report {
	defer func(flags []string) { s.flags = flags }(s.flags)
	s.flags = []string{"--probe"}
	return s.examine()
}

// isNew reports whether a finding is an error or a warning that the healthy cluster did not have.
func (s *shift) isNew(f report.Finding) bool {
	usual := slices.ContainsFunc(s.usual, func(u report.Finding) bool {
		return u.Name == f.Name && u.About == f.About && u.Severity == f.Severity
	})
	return f.Severity != report.Info && !usual && f.Name != s.plan.mayRemain
}

func (s *shift) stepsOf(r doctor.Report) []report.Finding {
	return slicesx.Filter(slicesx.Map(r.Plan, func(step doctor.Step) report.Finding { return r.Findings[step.Index] }), s.isNew)
}

// work follows doctor until the cluster is cured.
func (s *shift) work() {
	if s.plan.readsLog {
		s.followLog()
	}
	for range maxRounds {
		r := s.diagnose()
		left := slicesx.Filter(r.Findings, s.isNew)
		switch steps := s.stepsOf(r); {
		case steps != nil:
			s.followRound(r)
		case left != nil:
			s.fail(deadEnd, "%s has no step", left[0].Name)
		case !s.probes: // only the brokers can confirm a cure
			s.askBrokers(nil)
		case s.unfinished() != "":
			s.waitUnlessRepeated(s.unfinished(), notCured)
		default:
			s.checkCure()
			return
		}
	}
	s.fail(notCured, "doctor has run %d times", maxRounds)
}

// situation returns what a step can change, in the cluster or in what the operator knows.
func (s *shift) situation() string { return fmt.Sprint(s.describe(), s.flags, s.diskless) }

// followRound does the steps of one report.
func (s *shift) followRound(r doctor.Report) {
	before := s.situation()
	s.waited = false
	var advice []string
	wholePlan := true
	if s.plan.defaultText {
		advice, wholePlan = s.followSteps(s.newStepsInText(r), before)
	}
	if wholePlan {
		more, _ := s.followSteps(s.stepsOf(r), before)
		advice = append(advice, more...)
	}
	s.checkProgress(strings.Join(advice, "; "), before)
}

// newStepsInText returns the steps of the default text, without those for the warnings that the operator lives with.
func (s *shift) newStepsInText(r doctor.Report) []report.Finding {
	if r.Has(report.Error) {
		return slicesx.Filter(s.readText(), s.isNew)
	}
	return s.readText(s.ignoreUsual(r)...)
}

// ignoreUsual returns the flags that hide the warnings of the healthy cluster, whose step might hide that of a new warning.
func (s *shift) ignoreUsual(r doctor.Report) (flags []string) {
	for _, f := range r.Findings {
		if f.Severity == report.Info || s.isNew(f) {
			continue
		}
		pattern := f.Name
		if slices.ContainsFunc(r.Findings, func(other report.Finding) bool { return other.Name == f.Name && s.isNew(other) }) {
			pattern += "@" + f.About
		}
		flags = append(flags, "--ignore", pattern)
	}
	return flags
}

// followSteps returns the advice that it has followed, and whether that ends with adding --all. before is the situation
// that the steps were printed for.
func (s *shift) followSteps(steps []report.Finding, before string) (advice []string, sentToAll bool) {
	for _, f := range steps {
		outdated := s.situation() != before
		guarded := s.runIsActive()
		taken := s.doStep(f)
		if taken == nil && !outdated {
			s.tellAlternatives(f)
			s.fail(deadEnd, "%s %s has no alternative that is true", f.Name, f.About)
		}
		if taken == nil || taken[len(taken)-1].sendsToAll() {
			return advice, taken != nil
		}
		s.steps++
		s.settle()
		if guarded && slices.ContainsFunc(taken, course.electsController) && !s.runIsActive() {
			s.fail(lostGuard, "by %s: the controller is now %d", f.Name, s.controllerID())
		}
		s.checkKept(f.Name)
		_ = s.clientsWrite()
		s.acknowledged = len(s.records)
		for _, k := range taken {
			advice = append(advice, fmt.Sprintf("%s %s: if %q: %.160s", k.Name, k.About, k.condition, k.words))
		}
		if slices.ContainsFunc(taken, endsPlan) {
			break
		}
	}
	return advice, false
}

func (s *shift) tellAlternatives(f report.Finding) {
	for _, k := range coursesOf(f) {
		s.tell("  not taken: if %q: %s", k.condition, k.words)
	}
}

// checkProgress fails if the same advice was followed in the same situation before, and has led back to it.
func (s *shift) checkProgress(advice, before string) {
	if s.waited {
		s.waitUnlessRepeated(advice, circle)
		return
	}
	key := advice + before
	if s.followed[key] > 0 {
		s.fail(circle, "%s", advice)
	}
	s.followed[key]++
	if s.situation() == before { // the effect may take a while
		time.Sleep(untilNoticed)
	}
}

func (s *shift) waitUnlessRepeated(reason string, otherwise outageFailure) {
	key := reason + s.situation()
	waits := s.followed[key]
	if waits == maxWaits {
		s.fail(otherwise, "waiting does not help: %s", reason)
	}
	s.followed[key]++
	time.Sleep(time.Minute << waits)
}

func (s *shift) checkKept(step string) {
	if lost := s.forfeited(); lost != nil {
		r := lost[0]
		s.fail(lostRecord, "by %s, %d in all: %s of %s was on brokers %v, and is on %v; the leader is %d",
			step, len(lost), r.value, r.TopicPartition, r.holders, s.holders(r.TopicPartition, r.value), s.leaderOf(r.TopicPartition))
	}
}

// unfinished returns the work that is still in progress, or "".
func (s *shift) unfinished() string {
	switch {
	case s.anyMoves():
		return "a reassignment has not ended"
	case s.zk.Exists(zkpaths.TopicPath(doomedTopic)):
		return "the deletion has not ended"
	}
	return ""
}

// checkCure asks the clients, once doctor has nothing more to say.
func (s *shift) checkCure() {
	if len(s.addresses) > 0 {
		if left := slicesx.Filter(s.probeOnce().Findings, s.isNew); left != nil {
			s.fail(notCured, "with --probe alone, doctor finds %s: %s", left[0].Name, left[0].Says)
		}
	}
	for _, tp := range s.userPartitions() {
		if err := s.writeTo(tp); err != nil && !s.tooFewMachines(tp) {
			s.fail(notCured, "doctor finds nothing, but %v", err)
		}
		if others := s.falseLeaders(tp); others != nil {
			s.fail(notCured, "doctor finds nothing, but brokers %v accept records of %s without leading it", others, tp)
		}
	}
	if err := s.commitOffset(); err != nil {
		s.fail(notCured, "doctor finds nothing, but %v", err)
	}
	s.acknowledged = len(s.records)
	s.checkKept("the last step")
	served := map[kafka.TopicPartition][]byte{}
	for _, r := range s.expected() {
		if served[r.TopicPartition] == nil {
			served[r.TopicPartition], _ = s.consume(r.TopicPartition)
		}
		if !bytes.Contains(served[r.TopicPartition], r.value) {
			s.fail(lostRecord, "%s of %s is not served", r.value, r.TopicPartition)
		}
	}
}

func (s *shift) tooFewMachines(tp kafka.TopicPartition) bool {
	needsTwo := slices.ContainsFunc(s.plan.topics, func(t outageTopic) bool { return t.name == tp.Topic && t.config == twoInSync })
	return needsTwo && len(slicesx.Filter(s.machines(), s.exists)) < 2
}
