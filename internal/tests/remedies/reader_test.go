package remedies

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/advicetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// reader is an operator who takes the first alternative that is true as far as an operator can know. The reader knows
// which machines can be started, but believes that they have their records until a step says to look.
type reader struct {
	*trial
	audit      *audit
	hasRecords map[replica]bool // where the reader has looked
	steps      int
	// defaultText has the reader follow that text in its order, and --all only when it says so.
	defaultText bool
}

type replica struct {
	broker    kafka.BrokerID
	partition kafka.TopicPartition
}

// course is an alternative with its meaning.
type course struct {
	alternative
	*report.Course
}

func coursesOf(f report.Finding) (all []course) {
	for _, r := range f.Remedy {
		if r.Do != "" || all == nil {
			means := cmp.Or(r.Course, new(report.Course))
			all = append(all, course{alternative{Finding: f, condition: r.If, words: r.Do, means: means}, means})
		}
		if last := &all[len(all)-1]; r.Run != "" {
			last.commands = append(last.commands, r.Run)
		}
	}
	return all
}

func partitionsNamed(names []string) []kafka.TopicPartition {
	return slicesx.Map(names, func(name string) kafka.TopicPartition { tp, _ := kafka.ParseTopicPartition(name); return tp })
}

// followPlan reports whether it has changed anything.
func (o *reader) followPlan(r doctor.Report) bool {
	if o.defaultText {
		if acted, sentToAll := o.followSteps(o.readText()); acted || !sentToAll {
			return acted
		}
	}
	acted, _ := o.followSteps(o.todo(r))
	return acted
}

func (o *reader) followSteps(steps []report.Finding) (acted, sentToAll bool) {
	for _, f := range steps {
		for _, k := range o.pick(f) {
			if k.sendsToAll() {
				return acted, true
			}
			o.tell("%s: if %q: %s", k.Name, k.condition, k.words)
			o.audit.before(k)
			goOn := o.take(k)
			if slices.ContainsFunc(k.Actions, func(a report.Action) bool { return a.Kind != report.Read }) {
				o.audit.after(k)
				acted, o.steps = true, o.steps+1
				o.audit.writeOn()
			}
			if !goOn || k.Rerun {
				return acted, false
			}
		}
	}
	return acted, false
}

// consult returns false if doctor refuses brokers or a snapshot that do not fit ZooKeeper, and points to the recovery.
func (o *reader) consult() (doctor.Report, bool) {
	if slices.Contains(o.flags, "--bootstrap-server") || slices.Contains(o.flags, "--baseline") {
		stdout, stderr, _ := o.call(nil, append([]string{"doctor", "--zookeeper", o.address, "--probe=false", "-o", "json"}, o.flags...)...)
		if stdout == "" && strings.Contains(stderr, "docs/recovery.md") {
			return doctor.Report{}, false
		}
	}
	return o.diagnose(), true
}

// pick returns the courses without a condition, and the first one whose condition holds.
func (o *reader) pick(f report.Finding) (picked []course) {
	chosen := false
	for _, k := range coursesOf(f) {
		switch {
		case len(k.When) == 0:
			if o.checksPass(k) {
				picked = append(picked, k)
			}
		case !chosen && !slices.ContainsFunc(k.When, func(c report.Condition) bool { return !o.believes(k, c) }) && o.checksPass(k):
			picked, chosen = append(picked, k), true
		}
	}
	if picked == nil {
		o.tell("%s: no condition holds", f.Name)
	}
	return picked
}

func (o *reader) believes(k course, c report.Condition) bool {
	tps := partitionsNamed(c.Partitions)
	// A broker that lacks only some of the records has neither kept nor lost its disks.
	kept := func(id kafka.BrokerID) bool { return !slices.Contains(o.seen(id, tps), false) }
	lost := func(id kafka.BrokerID) bool {
		seen := o.seen(id, tps)
		if seen != nil { // nobody gives up several replicas after a look at one
			replicas := slicesx.Filter(o.partitions(), func(tp kafka.TopicPartition) bool {
				return slices.Contains(o.assignment(tp), id) && (len(tps) == 0 || slices.Contains(tps, tp))
			})
			seen = append(seen, slicesx.Map(replicas, func(tp kafka.TopicPartition) bool { return o.hasLatest(id, tp) })...)
		}
		return !o.exists(id) && o.successor(id) == 0 || seen != nil && !slices.Contains(seen, true)
	}
	switch c.Fact {
	case report.DisksKept:
		return slices.ContainsFunc(slicesx.Filter(c.Brokers, o.exists), kept)
	case report.DisksLost:
		return len(slicesx.Filter(c.Brokers, lost)) == len(c.Brokers)
	case advicetest.CanStart:
		return o.exists(c.Brokers[0]) && !o.up(c.Brokers[0])
	case report.Renumbered:
		return o.successor(c.Brokers[0]) != 0 && kept(c.Brokers[0])
	case report.Running, report.Stopped, report.Hangs, report.CutOff, report.Restored, report.NotRestored:
		return o.sees(c)
	case report.LongestLog:
		return !slices.ContainsFunc(tps, func(tp kafka.TopicPartition) bool {
			return o.latest(tp, c.Brokers) < o.latest(tp, slicesx.Filter(o.assignment(tp), o.counts))
		})
	case report.Otherwise:
		return true
	}
	if c.Says == "the topic was deleted on purpose" {
		return !slices.ContainsFunc(partitionsNamed(k.All), func(tp kafka.TopicPartition) bool { return !slices.Contains(o.deleted, tp.Topic) })
	}
	k.condition, k.means = c.Says, nil
	return o.holds(k.alternative, true)
}

// seen returns what the reader has found on a broker's disks, of tps or of all partitions if there are none.
func (o *reader) seen(id kafka.BrokerID, tps []kafka.TopicPartition) (all []bool) {
	for r, hasRecords := range o.hasRecords {
		if r.broker == id && (len(tps) == 0 || slices.Contains(tps, r.partition)) {
			all = append(all, hasRecords)
		}
	}
	return all
}

// latest ranks the last of some brokers' logs as the steps say to: by its highest leader epoch, then by its length.
func (o *reader) latest(tp kafka.TopicPartition, among ids) (rank int64) {
	for _, id := range slicesx.Filter(among, func(id kafka.BrokerID) bool { return o.hosts[id] != nil }) {
		log, epoch := o.log(id, tp), uint32(0)
		for _, b := range batchesOf(log) {
			epoch = max(epoch, b.epoch)
		}
		rank = max(rank, int64(epoch)<<32+int64(len(log)))
	}
	return rank
}

// hasLatest reports whether a broker's machine has a folder, and no other replica has later records.
func (o *reader) hasLatest(id kafka.BrokerID, tp kafka.TopicPartition) bool {
	machine := cmp.Or(o.successor(id), id)
	return o.hosts[machine] != nil && o.log(machine, tp) != nil && o.latest(tp, ids{id, machine}) >= o.latest(tp, slicesx.Filter(o.assignment(tp), o.counts))
}

type batch struct {
	epoch uint32
	data  string
}

// batchesOf splits a log. Each batch has one record, so its index is its offset.
func batchesOf(log []byte) (all []batch) {
	const lengthAt, epochAt = 8, 12
	for len(log) > 0 {
		end := epochAt + binary.BigEndian.Uint32(log[lengthAt:])
		all, log = append(all, batch{binary.BigEndian.Uint32(log[epochAt:]), string(log[:end])}), log[end:]
	}
	return all
}

// checksPass looks where the course says to look.
func (o *reader) checksPass(k course) bool {
	pass := true
	for _, check := range k.First {
		switch check.Kind {
		case report.HasRecords, report.HasFolders:
			for _, id := range slicesx.Filter(check.Brokers, func(id kafka.BrokerID) bool { return o.counts(id) || o.successor(id) != 0 }) {
				for _, tp := range partitionsNamed(check.Partitions) {
					has := o.hasLatest(id, tp)
					if check.Kind == report.HasFolders {
						has = o.log(cmp.Or(o.successor(id), id), tp) != nil
					}
					if o.hasRecords[replica{cmp.Or(o.hosts[id].origin, id), tp}] = has; !has {
						o.tell("%s: broker %d lacks records of %s", k.Name, id, tp)
						pass = false
					}
				}
			}
		case report.Repaired:
			pass = pass && !slices.ContainsFunc(o.examine().Findings, func(f report.Finding) bool { return slices.Contains(check.Findings, f.Name) })
		}
	}
	return pass
}

// take reports whether the rest of the plan still applies.
func (o *reader) take(k course) bool {
	o.noteRestart(k.alternative)
	commands := k.commands
	if strings.Contains(k.words, "count the disks of the old id as gone for good") {
		o.actOut(alternative{Finding: k.Finding, words: k.words, means: k.Course})
	}
	for _, a := range k.Actions {
		if a.Kind == report.Probe {
			o.flags = append(o.flags, "--probe")
			for _, id := range slicesx.Filter(a.Brokers, o.up) {
				o.flags = append(o.flags, "--bootstrap-server", hostName(id)+":9092")
			}
			return false
		}
		if !a.Command {
			o.byHand(k, a)
			continue
		}
		line, dir := commands[0], o.dir
		commands = commands[1:]
		if strings.Contains(k.words, "run this in a log directory") {
			dir = o.hosts[o.live()[0]].options.LogDirs[0]
		}
		if o.typeIn(line, dir) != 0 {
			o.settle()
			return false
		}
	}
	if len(k.Actions) > 0 {
		o.settle()
	}
	return true
}

func (o *reader) byHand(k course, a report.Action) {
	known := slicesx.Filter(a.Brokers, func(id kafka.BrokerID) bool { return o.hosts[id] != nil })
	switch a.Kind {
	case report.StartBroker:
		for _, id := range slicesx.Filter(known, func(id kafka.BrokerID) bool { return o.exists(id) || k.stops(id) }) {
			if erased := o.erasedByStart(k, id); erased != nil {
				o.t.Fatalf("LOST by %s: broker %d had the last copy of %v, and follows an empty leader", k.Name, id, erased)
			}
			if o.hosts[id].offline != nil {
				o.kill(id)
			}
			o.start(id)
		}
	case report.StartEmpty:
		for _, id := range known {
			if len(a.Partitions) > 0 {
				o.kill(id)
				o.removeFolders(id, a.Partitions...)
			} else if !o.up(id) {
				o.wipe(id)
			}
			o.start(id)
		}
	case report.Renumber:
		if machine := o.successor(a.Brokers[0]); machine != 0 && len(o.live()) > 1 {
			o.kill(machine)
			o.renumber(machine, a.Brokers[0])
			delete(o.hosts, machine)
		}
	case report.StopBroker:
		for _, id := range known {
			o.halt(id)
		}
	case report.RemoveFolders:
		for _, id := range known {
			o.removeFolders(id, a.Partitions...)
		}
	case report.EditZnode:
		if _, known := o.intact[a.Path]; known {
			o.correct(a.Path, strings.Contains(k.words, "raise leader_epoch"))
		}
	case report.ElectUnclean: // doctor has reached no broker
		for _, tp := range a.Partitions {
			if live := o.live(); len(live) > 0 {
				o.typeIn(report.Command("elect", "unclean", "--partition", tp, "--bootstrap-server", hostName(live[0])+":9092"), o.dir)
			}
		}
	case report.ElectController:
		o.remove(zkpaths.Controller)
	default:
		o.t.Fatalf("UNKNOWN: how to %s without a command", a.Kind)
	}
}
