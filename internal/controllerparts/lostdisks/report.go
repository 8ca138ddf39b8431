package lostdisks

import (
	"fmt"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// CountMissing counts the missing folders by broker and topic.
func (q *Inquiry) CountMissing() (counts []diskcheck.MissingReplicas) {
	index := map[diskcheck.MissingReplicas]int{}
	for _, r := range q.state.MissingFolders() {
		key := diskcheck.MissingReplicas{Broker: r.Broker, Topic: r.TopicPartition.Topic}
		if _, seen := index[key]; !seen {
			index[key], counts = len(counts), append(counts, key)
		}
		counts[index[key]].Replicas++
		if q.waitsBecauseOf(r) {
			counts[index[key]].Leaderless++
		}
	}
	return counts
}

func (q *Inquiry) waitsBecauseOf(r statemachine.Replica) bool {
	return !q.state.OnlineOrShutting(r.Partition, r.Leader) && !q.state.Queued(r.TopicPartition.Topic)
}

// reportMissing names a broker that lacks some of its assigned replicas. It leaves out the topics that are younger than
// the broker's registration, of which the broker has yet to be told.
func (q *Inquiry) reportMissing(id kafka.BrokerID, lacking []*statemachine.Partition, assigned int) {
	var tps []kafka.TopicPartition
	for _, p := range lacking {
		if created := p.Topic.Czxid; created != 0 && created < q.epochs[id] { // 0 is a topic that was just created
			tps = append(tps, p.TopicPartition)
		}
	}
	if len(tps) == 0 {
		return
	}
	cause := "it has lost a disk, or was away when they were created"
	if dirs := q.failedDirs[id]; len(dirs) > 0 {
		cause = diskcheck.Failed(dirs)
	}
	q.problems.Report(problem.Warning("a broker lacks replicas; they are offline until another replica leads", logrus.Fields{"broker": id}), problem.Problem{
		Subject: humanize.Broker(id), Outcome: problem.Waits, Brokers: []kafka.BrokerID{id},
		Reason: fmt.Sprintf("it has no folder for %d of its %s (%s): %s",
			len(tps), humanize.Counted(assigned, "replica"), humanize.List(tps), cause)})
}

// ReportEmptyStart names the partitions that are given to an empty replica.
func (q *Inquiry) ReportEmptyStart(rs []statemachine.Replica) {
	ids := slicesx.Distinct(slicesx.Map(rs, func(r statemachine.Replica) kafka.BrokerID { return r.Broker }))
	tps := slicesx.Map(rs, func(r statemachine.Replica) kafka.TopicPartition { return r.TopicPartition })
	line := problem.Warning("partitions start empty, since no other replica has records", logrus.Fields{"brokers": ids, "partitions": humanize.List(tps)})
	q.problems.Report(line, problem.Problem{
		Subject: "empty start of " + humanize.List(tps), Outcome: problem.Accepted, Brokers: ids,
		Reason: "the folder is missing on " + humanize.Brokers(ids) + ": no other replica has records"})
}

// ReportWaits says why partitions with a missing folder have no leader. Those of a topic that wait for the same
// brokers share a Problem. While answersExpected is set, a question for records is not reported as a wait.
func (q *Inquiry) ReportWaits(answersExpected bool) {
	if len(q.state.MissingFolders())+len(q.reported) == 0 {
		return
	}
	var keys []string
	waits, partitions := map[string]wait{}, map[string][]kafka.TopicPartition{}
	for _, r := range q.state.MissingFolders() {
		w, ok := q.diskWait(r, answersExpected)
		if !ok {
			continue
		}
		key := "missing " + r.TopicPartition.Topic + " " + w.Key()
		if w.emptied {
			key += " without ISR" // its remedy differs
		}
		if partitions[key] == nil {
			keys, waits[key] = append(keys, key), w
		}
		partitions[key] = append(partitions[key], r.TopicPartition)
	}
	for _, key := range q.reported {
		if partitions[key] == nil {
			q.problems.End(key)
		}
	}
	q.reported = keys
	for _, key := range keys {
		q.reportWait(key, waits[key], partitions[key])
	}
}

// wait is a DiskWait with what only the log's remedy depends on.
type wait struct {
	diskcheck.DiskWait
	emptied bool
}

func (q *Inquiry) reportWait(key string, w wait, tps []kafka.TopicPartition) {
	message := "partitions stay offline, because an empty replica would erase the others"
	if len(w.FailedDirs) > 0 {
		message = "partitions stay offline, because a log directory has failed"
	}
	line := problem.Warning(message, logrus.Fields{"broker": w.Empty, "partitions": humanize.List(tps)})
	p := problem.Problem{
		Subject:    "election of " + humanize.List(tps),
		Outcome:    problem.Waits,
		Reason:     w.Reason(),
		Remedy:     w.Remedy(tps) + w.aboutTheController(),
		Topic:      tps[0].Topic,
		Partitions: slicesx.Map(tps, func(tp kafka.TopicPartition) int32 { return tp.Partition }),
		Brokers:    slices.Concat([]kafka.BrokerID{w.Empty}, w.InSync, w.Have, w.MayHave),
	}
	q.problems.ReportWhile(key, line, p, nil)
}

// aboutTheController says whether the partitions depend on this controller. If they wait for a broker that may never
// return, it adds the way out that needs no folder, and so also works for brokers in memory.
func (w wait) aboutTheController() (text string) {
	onlyReplica := len(w.InSync)+len(w.Have)+len(w.MayHave) == 0
	if !w.emptied && !onlyReplica {
		text = "; meanwhile keep this controller running"
	}
	if len(w.FailedDirs) > 0 || len(w.Have) > 0 {
		return text
	}
	text += ". If no record is worth keeping, as with brokers in memory, restart this controller with --guard-lost-disks=false"
	if w.emptied || len(w.InSync) > 0 {
		text += ", then run zkcontroller elect unclean --first --bootstrap-server HOST:PORT for these partitions"
	}
	return text
}

// diskWait returns what r's partition waits for. It returns false if it has a leader, or an answer is still to be expected.
func (q *Inquiry) diskWait(r statemachine.Replica, answersExpected bool) (wait, bool) {
	w := wait{DiskWait: diskcheck.DiskWait{Empty: r.Broker}, emptied: r.Emptied()}
	if !r.HasLeadership || !q.waitsBecauseOf(r) {
		return w, false
	}
	if !mayBeInSync(r) {
		w.InSync = slicesx.Filter(r.ISR, func(id kafka.BrokerID) bool { return !q.state.Registered(id) })
		return w, len(w.InSync) > 0
	}
	w.FailedDirs, w.LastMemberUnknown = q.failedDirs[r.Broker], r.LastMemberUnknown()
	for _, o := range others(r) {
		switch said := q.content[o]; {
		case said == beingAsked && answersExpected:
			return w, false
		case said == mayHaveRecords && q.state.Verified(o.Partition, o.Broker):
			w.Have = append(w.Have, o.Broker)
		case said != noRecords:
			w.MayHave = append(w.MayHave, o.Broker)
		}
	}
	return w, true
}

// ReportUnverified reports the brokers that have not listed their folders, until they do.
func (q *Inquiry) ReportUnverified() {
	for _, id := range slicesx.Filter(q.state.BrokerIDs(), q.state.Unverified) {
		line := problem.Warning("a broker does not list its replicas, so it is not elected and follows no new leader", logrus.Fields{"broker": id})
		p := problem.Problem{
			Subject: humanize.Broker(id), Outcome: problem.Waits, Brokers: []kafka.BrokerID{id},
			Reason: "it has not answered DescribeLogDirs",
			Remedy: "if the broker has just started, wait: it answers only after it has loaded its ACLs. " +
				"Otherwise check the broker, its disks and its link to this controller. " +
				"If no broker stands behind the registration, create it as a persistent znode",
		}
		lasts := func() bool { return q.state.Registered(id) && q.state.Unverified(id) }
		q.problems.ReportWhile(fmt.Sprint("unverified ", id), line, p, lasts)
	}
}

// Unaskable has the brokers that have refused the guard's question. It outlives a term, so that each is reported once.
type Unaskable struct{ ids []kafka.BrokerID }

// Report warns of the refusals among some answers.
func (u *Unaskable) Report(problems *problem.Reporter, answers []diskcheck.DiskAnswer) {
	refusals := slicesx.Filter(answers, func(a diskcheck.DiskAnswer) bool { return a.Refusal != "" && !slices.Contains(u.ids, a.Broker) })
	if len(refusals) == 0 {
		return
	}
	ids := slicesx.Map(refusals, func(a diskcheck.DiskAnswer) kafka.BrokerID { return a.Broker })
	u.ids = append(u.ids, ids...)
	problems.Report(problem.Warning("the guard against lost disks does not cover brokers that cannot be asked", logrus.Fields{"brokers": ids}), problem.Problem{
		Subject: humanize.Brokers(ids), Outcome: problem.Accepted, Brokers: ids,
		Reason: fmt.Sprintf("a lost disk would go unnoticed: broker %d %s", ids[0], refusals[0].Refusal),
		Remedy: "the guard needs Kafka 1.0 or later, and the right to Describe the cluster; for another error, read the broker's log"})
}
