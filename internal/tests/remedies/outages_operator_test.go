package remedies

import (
	"cmp"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/advicetest"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// onCall is the operator during an outage, who does what a step says and nothing else. The operator knows which processes
// run and which machines are gone, but believes that a machine has its records until a step says to look.
type onCall struct {
	*site
	*outageResult
	probes    bool
	addresses []string                // of brokers, for --bootstrap-server
	diskless  map[kafka.BrokerID]bool // brokers that have failed a check, so that their disks count as lost
	waited    bool                    // a step has said to wait
}

// applies evaluates the conditions of an alternative.
func (o *onCall) applies(k course) bool {
	return !slices.ContainsFunc(k.When, func(c report.Condition) bool { return !o.isSo(k, c) })
}

func (o *onCall) isSo(k course, c report.Condition) bool {
	switch c.Fact {
	case report.DisksKept:
		if aboutMounts.MatchString(c.Says) {
			return slices.ContainsFunc(c.Brokers, func(id kafka.BrokerID) bool { return o.unmounted[id] })
		}
		o.lookIfAsked(c)
		return slices.ContainsFunc(c.Brokers, o.canStart)
	case report.DisksLost:
		o.lookIfAsked(c)
		return !slices.ContainsFunc(c.Brokers, func(id kafka.BrokerID) bool {
			return o.hasDisks(id) && !o.diskless[id] && !o.runsEmpty(id, c.Partitions)
		})
	case advicetest.CanStart:
		return o.exists(c.Brokers[0]) && !o.runs(c.Brokers[0])
	case report.Renumbered:
		return o.successor(c.Brokers[0]) != 0
	case report.Running:
		return slices.ContainsFunc(c.Brokers, func(id kafka.BrokerID) bool { return o.runs(id) && !o.registered(id) })
	case report.Stopped:
		return !slices.ContainsFunc(c.Brokers, o.runs)
	case report.Hangs:
		running := slicesx.Filter(c.Brokers, o.runs)
		return running != nil && !slices.ContainsFunc(running, func(id kafka.BrokerID) bool { return !slices.Contains(c.Addresses, addressOf(id)) })
	case report.CutOff:
		return slices.ContainsFunc(c.Brokers, o.isCutOff)
	case report.Restored:
		return false
	case report.NotRestored, report.Otherwise:
		return true
	case report.LongestLog:
		return !slices.ContainsFunc(partitionsNamed(c.Partitions), func(tp kafka.TopicPartition) bool { return !o.hasLatest(c.Brokers, tp) })
	case report.InWords:
		return o.isSoInWords(k, c.Says)
	}
	o.fail(unknownAdvice, "the fact %s", c.Fact)
	return false
}

// runsEmpty reports whether a running broker has no record of some partitions on any disk that it could use.
func (o *onCall) runsEmpty(id kafka.BrokerID, partitions []string) bool {
	hasRecords := func(tp kafka.TopicPartition) bool { return len(o.log(id, tp)) > 0 }
	_, failed := o.badDirs[id]
	hasAllDisks := o.up(id) && !failed && !o.unmounted[id]
	return hasAllDisks && len(partitions) > 0 && !slices.ContainsFunc(partitionsNamed(partitions), hasRecords)
}

// logs compares replicas as kafka-dump-log.sh would.
func (o *onCall) logs() *reader { return &reader{trial: o.trial} }

// hasLatest reports whether no replica that is left has later records than one of some brokers.
func (o *onCall) hasLatest(among ids, tp kafka.TopicPartition) bool {
	return o.logs().latest(tp, among) >= o.logs().latest(tp, slicesx.Filter(o.assignment(tp), o.counts))
}

func (o *onCall) canStart(id kafka.BrokerID) bool { return o.exists(id) && !o.diskless[id] }

// lookIfAsked looks at the disks if a condition is about what is on them.
func (o *onCall) lookIfAsked(c report.Condition) {
	if !aboutFiles.MatchString(c.Says) {
		return
	}
	for _, id := range slicesx.Filter(c.Brokers, o.exists) {
		wholeDirLost := len(c.Partitions) == 0 && o.badDirs[id].lost
		if wholeDirLost || !o.passes(report.Check{Kind: report.HasFolders, Partitions: c.Partitions}, id) {
			o.diskless[id] = true
		}
	}
}

// passes looks at one broker's replicas of the partitions of a check, or at all of them if it names none.
func (o *onCall) passes(check report.Check, id kafka.BrokerID) bool {
	machine := cmp.Or(o.successor(id), id)
	for _, tp := range o.partitions() {
		named := len(check.Partitions) == 0 || slices.Contains(check.Partitions, tp.String())
		if !named || !slices.Contains(o.assignment(tp), id) {
			continue
		}
		var good bool
		switch check.Kind {
		case report.HasFolders:
			madeAnew := o.hosts[machine].wiped && len(o.log(machine, tp)) == 0 && !o.hasLatest(ids{machine}, tp)
			good = o.dirOf(machine, tp) != "" && !madeAnew
		case report.HasRecords:
			good = o.dirOf(machine, tp) != "" && o.hasLatest(ids{machine}, tp)
		}
		if !good {
			o.tell("  broker %d fails %s for %s", id, check.Kind, tp)
			return false
		}
	}
	return true
}

// makeChecks does what comes before the actions. It returns the brokers to leave out, and whether the alternative still applies.
func (o *onCall) makeChecks(k course) (failed ids, ok bool) {
	for _, check := range k.First {
		o.chores[check.Kind]++
		switch check.Kind {
		case report.SaveFolders: // a copy cures nothing, so its records do not count as kept
		case report.Repaired:
			if slices.ContainsFunc(o.examine().Findings, func(f report.Finding) bool { return slices.Contains(check.Findings, f.Name) }) {
				return nil, false
			}
		case report.HasFolders, report.HasRecords:
			failed = append(failed, slicesx.Filter(check.Brokers, func(id kafka.BrokerID) bool {
				return (o.exists(id) || o.successor(id) != 0) && !o.passes(check, id)
			})...)
		default:
			o.fail(unknownAdvice, "the check %s", check.Kind)
		}
	}
	if failed == nil {
		return nil, true
	}
	starts := brokersOfActions(k, report.StartBroker, report.Renumber)
	if len(kafka.Without(failed, starts)) > 0 { // the check was a condition of the whole step
		return failed, false
	}
	for _, id := range failed {
		o.diskless[id] = true
	}
	return failed, slices.ContainsFunc(starts, o.canStart)
}

func brokersOfActions(k course, kinds ...report.ActionKind) (all ids) {
	for _, a := range k.Actions {
		if slices.Contains(kinds, a.Kind) {
			all = append(all, a.Brokers...)
		}
	}
	return all
}

// doStep takes the first alternative that is true, and those without a condition. It returns what it has taken.
func (o *onCall) doStep(f report.Finding) (taken []course) {
	chosen := false
	for _, k := range coursesOf(f) {
		conditional := len(k.When) > 0
		if conditional && (chosen || !o.applies(k)) {
			continue
		}
		o.tell("%s %s: if %q: %s", k.Name, k.About, k.condition, k.words)
		failed, ok := o.makeChecks(k)
		if !ok {
			continue
		}
		o.act(k, failed)
		taken, chosen = append(taken, k), chosen || conditional
		if endsPlan(k) {
			break
		}
	}
	return taken
}

func endsPlan(k course) bool {
	return k.Rerun || slices.ContainsFunc(k.Actions, func(a report.Action) bool { return a.Kind == report.Probe })
}

func (k course) electsController() bool {
	return slices.ContainsFunc(k.Actions, func(a report.Action) bool { return a.Kind == report.ElectController })
}

func (o *onCall) act(k course, failed ids) {
	if id, found := o.survivor(k); found {
		o.startSurvivor(k, id)
		return
	}
	cut := slices.IndexFunc(k.When, func(c report.Condition) bool { return c.Fact == report.CutOff })
	switch {
	case k.sendsToAll():
		return
	case cut >= 0 && !k.Question:
		o.reconnect(k.When[cut].Brokers)
	case len(k.Actions) == 0:
		o.doInWords(k)
	}
	o.noteRestart(k.alternative)
	commands := k.commands
	for _, a := range k.Actions {
		switch {
		case a.Kind == report.Probe:
			o.askBrokers(a.Brokers)
		case !a.Command:
			o.actManually(k, a, failed)
		case strings.Contains(commands[0], " rehearse wipe "):
			o.rehearseWipe(k, commands[0])
		case o.typeIn(commands[0], o.dir) != 0 && !expectsExitCode.MatchString(k.words):
			o.fail(failedCommand, "%s: %.200s", k.Name, commands[0])
		}
		if a.Command {
			commands = commands[1:]
		}
		if o.plan.underRun { // producers do not wait for the end of a step
			_ = o.clientsWrite()
		}
	}
}

// rehearseWipe fails unless the rehearsal reports errors only for the partitions that the step has announced.
func (o *onCall) rehearseWipe(k course, command string) {
	o.tell("$ %s", command)
	stdout, stderr, _ := o.call(nil, append(strings.Fields(command)[1:], "-o", "json")...)
	var r struct{ Findings []report.Finding }
	if err := json.Unmarshal([]byte(stdout), &r); err != nil {
		o.fail(failedCommand, "%s: %v: %s", command, err, stderr)
	}
	announced := saysRehearsalReports.FindString(k.words)
	for _, f := range r.Findings {
		foreseen := announced != "" && !slices.ContainsFunc(f.All, func(tp string) bool { return !slices.Contains(k.GivesUp, tp) })
		if f.Severity == report.Error && !foreseen {
			o.fail(failedCommand, "%s: the step does not foresee %s of %v: %s", command, f.Name, f.All, f.Says)
		}
	}
}

// reconnect repairs the links to ZooKeeper, and outlasts the brokers' backoff.
func (o *onCall) reconnect(brokers ids) {
	o.repairLinks(brokers)
	time.Sleep(untilNoticed)
}

// askBrokers changes doctor's flags for the rest of the outage. It adds --probe, and the addresses of the named brokers that run.
func (o *onCall) askBrokers(named ids) {
	o.probes = true
	if running := slicesx.Filter(named, o.runs); running != nil {
		named = running
	}
	o.addresses = slicesx.SortedSet(append(o.addresses, slicesx.Map(named, addressOf)...))
	o.flags = nil
	if o.probes {
		o.flags = append(o.flags, "--probe")
	}
	if len(o.addresses) > 0 {
		o.flags = append(o.flags, "--bootstrap-server", strings.Join(o.addresses, ","))
	}
}

// actManually does an action that has no command.
func (o *onCall) actManually(k course, a report.Action, failed ids) {
	known := slicesx.Filter(a.Brokers, func(id kafka.BrokerID) bool { return o.hosts[id] != nil })
	switch a.Kind {
	case report.StopBroker:
		for _, id := range known {
			if o.plan.sparesHealthy && o.isHealthy(id) {
				o.fail(needlessStop, "%s stops broker %d: %s", k.Name, id, k.words)
			}
			o.shutDown(id)
		}
	case report.StartBroker:
		restarted := brokersOfActions(k, report.StopBroker)
		unconditional := slices.ContainsFunc(k.When, func(c report.Condition) bool { return c.Fact == advicetest.CanStart })
		o.startAsTold(k, slicesx.Filter(kafka.Without(known, failed), func(id kafka.BrokerID) bool {
			return unconditional || o.canStart(id) || o.exists(id) && slices.Contains(restarted, id)
		}))
	case report.StartEmpty:
		for _, id := range known {
			if m := saysCreateFolders.FindStringSubmatch(k.words); m != nil {
				named := partitionsIn(m[1])
				if len(named) < len(a.Partitions) {
					o.fail(unknownAdvice, "which folders to create besides %v: %s", named, k.words)
				}
				o.createFolders(id, named)
				o.boot(id)
				continue
			}
			o.startWithout(id, a.Partitions)
		}
	case report.ElectController:
		if !saysTakeOver.MatchString(k.words) {
			o.fail(unknownAdvice, "how to elect a controller: %s", k.words)
		}
		o.takeOver()
	case report.Renumber:
		if id, machine := a.Brokers[0], o.successor(a.Brokers[0]); machine != 0 {
			o.shutDown(machine)
			o.giveID(machine, id)
			delete(o.hosts, machine)
		}
	case report.RemoveFolders:
		for _, id := range known {
			// The step is for the old broker's next start. A running successor's folders may be the new replicas.
			if o.successor(id) == 0 {
				o.takeOutFolders(id, a.Partitions)
			}
		}
	default:
		o.fail(unknownAdvice, "how to %s without a command: %s", a.Kind, k.words)
	}
}

func (o *onCall) startAsTold(k course, brokers ids) {
	failedDirs := maps.Clone(o.badDirs)
	for _, id := range slices.DeleteFunc(slices.Clone(brokers), o.runs) {
		if erased := o.erasedByStart(k, id); erased != nil {
			o.fail(lostRecord, "by %s: broker %d had the last copy of %v, and follows an empty leader", k.Name, id, erased)
		}
		if k.Name == "log-dir-failed" || saysRepair.MatchString(k.condition+" "+k.words) {
			o.repairLogDir(id)
		}
		if saysReplaceDisk.MatchString(k.gist()) {
			o.replaceLogDir(id)
		}
		if aboutMounts.MatchString(k.condition) {
			o.mount(id)
		}
		if k.Name == "protocol-too-new" {
			o.pinProtocol(id)
		}
		delete(o.diskless, id)
	}
	o.boot(brokers...)
	for _, id := range slices.DeleteFunc(slices.Clone(brokers), o.runs) {
		if dir, failed := failedDirs[id]; failed && o.takeOutSecondFolders(id, dir.path) {
			o.boot(id)
		}
	}
}

// takeOutSecondFolders repairs what the log of a broker names if it exits with a partition in two directories. As in
// Kafka, a new replica in a directory that has failed is created again in the other.
func (o *onCall) takeOutSecondFolders(id kafka.BrokerID, repaired string) (found bool) {
	for _, tp := range o.partitions() {
		folders, err := filepath.Glob(filepath.Join(filepath.Dir(repaired), "*", tp.String()))
		o.must(err)
		if len(folders) > 1 {
			o.tell("move the old folder of %s away from broker %d", tp, id)
			o.must(os.RemoveAll(filepath.Join(repaired, tp.String())))
			found = true
		}
	}
	return found
}

// startWithout starts a broker without some partitions, or without any. A machine that is gone is replaced by a new one.
func (o *onCall) startWithout(id kafka.BrokerID, partitions []string) {
	if !o.runs(id) {
		o.replaceLogDir(id)
		if len(partitions) == 0 {
			o.wipe(id)
		}
		o.takeOutFolders(id, partitions)
		delete(o.diskless, id)
	}
	if machine := o.successor(id); machine != 0 {
		o.hosts[machine].origin = 0
	}
	o.boot(id)
}
