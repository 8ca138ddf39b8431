package remedies

import (
	"regexp"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// This file has all of doctor's words that the operator in these outages understands.

var (
	aboutFiles      = regexp.MustCompile(`\b(files|folders?)\b`) // in a condition about disks, which cannot be answered without a look
	saysRepair      = regexp.MustCompile(`failed log directory .* repair`)
	saysReplaceDisk = regexp.MustCompile(`^replace the disk, `)
	expectsExitCode = regexp.MustCompile(`the exit code is 1`)
	aboutMounts     = regexp.MustCompile(`a disk that is (now )?not mounted`)
	saysTakeOver    = regexp.MustCompile(`start another instance with --take-over`)

	saysCreateFolders    = regexp.MustCompile(`create the empty folders? (.*?) in a log directory`)
	saysRehearsalReports = regexp.MustCompile(`the rehearsal will report the loss of .* no other error is acceptable`)
	partitionName        = regexp.MustCompile(`\w+-\d+`)

	saysStartSurvivor = regexp.MustCompile(`only if no disk of broker \d+ survives \(otherwise start that broker instead, ` +
		`once the replicated partitions that it has lost have other leaders\)`)

	saysForbidUnclean = regexp.MustCompile(`^FIRST turn unclean.leader.election.enable off for (.*?), (or|since) `)
	topicInList       = regexp.MustCompile(`(\w+)-[{\d]`)
)

// outageConditions are those with the fact "words". named has the brokers of the condition, or else those of its finding.
var outageConditions = []phrase[func(o *onCall, named ids) bool]{
	{`^brokers? .* can be started$`, func(o *onCall, named ids) bool { return len(slicesx.Filter(named, o.canStart)) == len(named) }},
	{`^(the broker|it) has just started$`, func(o *onCall, named ids) bool { return slices.ContainsFunc(named, o.justStarted) }},
	{`^the log of broker \d+ has fetcher or disk errors$`, func(o *onCall, named ids) bool { return slices.ContainsFunc(named, o.logsErrors) }},
	{`^it stays out without such errors$`, func(o *onCall, named ids) bool { return !slices.ContainsFunc(named, o.logsErrors) }},
	{`^you have not restarted broker \d+ yet$`, func(o *onCall, named ids) bool { return !o.anyRestartedAsTold(named) }},
	{`^"rehearse stop \d+" passes$`, func(o *onCall, named ids) bool { return o.mayStop(named[0]) }},
	{`^its clients get no answer either$`, func(o *onCall, named ids) bool { return o.hung[named[0]] != nil }},
	{`^it came back as broker`, func(o *onCall, named ids) bool { return slices.ContainsFunc(named, o.hasNewID) }},
	{`^a broker has a failed log directory$`, func(o *onCall, _ ids) bool { return len(o.badDirs) > 0 }},
	{`has just started, as its znode says$`, alwaysSo},
	{`^the brokers can be reached from here$`, alwaysSo},
	{`^that is not intended`, alwaysSo},
	{`^the (assignment is|setting is|longest replica lists are) right$`, alwaysSo},
	{`^the topic was deleted on purpose$`, alwaysSo},
	{`^the followers stay out although the network works$`, alwaysSo},
	{`^it certainly was not$`, alwaysSo},
	{`^the records are needed$`, func(o *onCall, _ ids) bool { return o.anyOfflineRecords() }},
	{`^ZooKeeper was restored from a backup`, neverSo},
	{`^the controller logs failed or slow requests`, neverSo},
	{`^the throttle is too low`, neverSo},
	{`has no listener that brokers reach$`, neverSo},
	{`^(writes cannot wait|you consider a restart)$`, neverSo},
}

func alwaysSo(*onCall, ids) bool { return true }
func neverSo(*onCall, ids) bool  { return false }

// outageSteps are those without actions. named has the brokers of the condition, or else those of the finding.
var outageSteps = []phrase[func(o *onCall, named ids)]{
	{`^repair what they name|^look for fetcher and disk errors`, (*onCall).mendDisks},
	{`count the disks of the old id as gone for good|^do NOT give it the old id`, (*onCall).keepNewIDs},
	{`^wait\b|^restart nothing until`, func(o *onCall, _ ids) { o.waited = true }},
	// The network between brokers is sound in every outage.
	{`^check the network|^read the logs of its leaders`, doNothing},
	// These leave the work to other steps.
	{`^see |^get brokers? .* back in sync|^its partitions need a leader|, once that many brokers are running`, doNothing},
	{`^let a replica with records lead`, doNothing},
	{`^FIRST get .* (a leader|led by another broker)|^keep the files until`, doNothing},
}

func doNothing(*onCall, ids) {}

func partitionsIn(text string) []kafka.TopicPartition {
	return partitionsNamed(partitionName.FindAllString(text, -1))
}

func (o *onCall) isSoInWords(k course, says string) bool {
	found := meanings(outageConditions, says)
	if found == nil {
		o.fail(unknownAdvice, "add to outageConditions what this means in %s: %s", k.Name, says)
	}
	return found[0](o, brokersIn(says, k.About, k.BecauseOf, k.Says))
}

// forbidUnclean turns unclean elections off for the topics of the partitions in a sentence.
func (o *onCall) forbidUnclean(partitions string) {
	for _, m := range topicInList.FindAllStringSubmatch(partitions, -1) {
		command := "zkcontroller topics alter " + m[1] + " --set unclean.leader.election.enable=false --zookeeper zookeeper:2181"
		if o.typeIn(command, o.dir) != 0 {
			o.fail(failedCommand, "%s", command)
		}
	}
}

// survivor returns the broker that a step says to start in place of its commands, since one of its disks survives.
func (o *onCall) survivor(k course) (id kafka.BrokerID, found bool) {
	exception := saysStartSurvivor.FindString(k.words)
	if exception == "" {
		return 0, false
	}
	id = brokersIn(exception)[0]
	return id, o.exists(id) && !o.hosts[id].wiped
}

// startSurvivor starts a broker, unless a replicated partition that it has lost still needs a leader from a later step.
func (o *onCall) startSurvivor(k course, id kafka.BrokerID) {
	for _, tp := range o.partitions() {
		replicas := o.assignment(tp)
		lost := slices.Contains(replicas, id) && o.dirOf(id, tp) == ""
		needsLeader := tp.Topic != doomedTopic && o.leaderOf(tp) == kafka.NoLeader
		if lost && len(replicas) > 1 && needsLeader {
			o.tell("  broker %d stays down until %s has a leader", id, tp)
			return
		}
	}
	o.startAsTold(k, ids{id})
}

func (o *onCall) doInWords(k course) {
	if m := saysForbidUnclean.FindStringSubmatch(k.words); m != nil {
		o.forbidUnclean(m[1])
		return
	}
	found := meanings(outageSteps, k.words)
	if found == nil {
		o.fail(unknownAdvice, "add to outageSteps what this means in %s: %s", k.Name, k.words)
	}
	found[0](o, brokersIn(k.condition, k.About, k.BecauseOf, k.Says))
}

// anyOfflineRecords reports whether a disk that is left has records of a partition without a leader.
func (o *onCall) anyOfflineRecords() bool {
	return slices.ContainsFunc(o.expected(), func(r *record) bool { return o.leaderOf(r.TopicPartition) == kafka.NoLeader })
}

func (o *onCall) justStarted(id kafka.BrokerID) bool { return time.Since(o.launched[id]) < time.Minute }

func (o *onCall) hasNewID(id kafka.BrokerID) bool { return o.up(id) && o.hosts[id].origin != 0 }

func (o *onCall) keepNewIDs(named ids) {
	for _, id := range slicesx.Filter(named, o.hasNewID) {
		o.hosts[id].origin = 0
	}
}

// logsErrors reports whether a follower's log shows a failed disk.
func (o *onCall) logsErrors(id kafka.BrokerID) bool {
	_, bad := o.badDirs[id]
	return bad
}

// mendDisks repairs or replaces failed log directories, which takes a restart.
func (o *onCall) mendDisks(named ids) {
	for _, id := range named {
		if _, bad := o.badDirs[id]; bad {
			o.shutDown(id)
			o.repairLogDir(id)
			o.replaceLogDir(id)
			o.boot(id)
		}
	}
}
