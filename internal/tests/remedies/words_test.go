package remedies

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

type ids = []kafka.BrokerID

var (
	brokerList = regexp.MustCompile(`\bbroker(s? |\.id=)\d+((, | and | or )\d+)*`)
	number     = regexp.MustCompile(`\d+`)
)

// brokersIn returns the brokers of the first text that names any.
func brokersIn(texts ...string) ids {
	for _, text := range texts {
		if list := brokerList.FindString(text); list != "" {
			return slicesx.Map(number.FindAllString(list, -1), func(s string) kafka.BrokerID { id, _ := zkpaths.ParseBrokerID(s); return id })
		}
	}
	return nil
}

// brokers returns those that an alternative names, or that "it" stands for.
func (a alternative) brokers() ids {
	return brokersIn(a.condition, a.words, a.About, a.BecauseOf, a.Says)
}

// absentBroker returns the one that a broker-down or an unknown-broker is about.
func (a alternative) absentBroker() kafka.BrokerID { return brokersIn(a.About, a.BecauseOf)[0] }

func (a alternative) concerns(tp kafka.TopicPartition) bool {
	return slices.Contains(a.All, tp.String()) || slices.Contains(a.All, zkpaths.PartitionStatePath(tp))
}

func (c *trial) gone(id kafka.BrokerID) bool   { return c.hosts[id] == nil || c.hosts[id].gone }
func (c *trial) exists(id kafka.BrokerID) bool { return !c.gone(id) }

// replicas returns those of the partitions that an alternative is about.
func (c *trial) replicas(a alternative) ids {
	return slices.Concat(slicesx.Map(slicesx.Filter(c.partitions(), a.concerns), c.assignment)...)
}

// phrase gives a meaning to the texts that match.
type phrase[F any] struct {
	pattern string
	meaning F
}

var compiled = map[string]*regexp.Regexp{}

func meanings[F any](phrases []phrase[F], text string) (found []F) {
	for _, p := range phrases {
		if compiled[p.pattern] == nil {
			compiled[p.pattern] = regexp.MustCompile(p.pattern)
		}
		if compiled[p.pattern].MatchString(text) {
			found = append(found, p.meaning)
		}
	}
	return found
}

const networkWorks = "the followers stay out although the network works"

// conditions are those that follow from the cluster. Any other holds only if it is among the troubles' facts.
var conditions = []phrase[func(*trial, alternative) bool]{
	{`^brokers? .* can be started$`, func(c *trial, a alternative) bool { return !slices.ContainsFunc(a.brokers(), c.gone) }},
	{`^it came back as broker`, func(c *trial, a alternative) bool { return slices.Contains(a.brokers(), c.successor(a.absentBroker())) }},
	{`^a broker has folders of that name`, (*trial).hasFolders},
	{`^no broker has$`, func(c *trial, a alternative) bool { return !c.hasFolders(a) }},
	{`^the log of broker \d+ has fetcher or disk errors$`, (*trial).cannotFetch},
	{`^it stays out without such errors$`, func(c *trial, a alternative) bool { return !c.cannotFetch(a) }},
	{`^you have not restarted broker \d+ yet$`, func(c *trial, a alternative) bool { return !c.anyRestartedAsTold(brokersIn(a.Says)) }},
	{`^"rehearse stop \d+" passes$`, func(c *trial, a alternative) bool { return c.mayStop(brokersIn(a.Says)[0]) }},
	{`^a follower hangs or is cut off$`, func(c *trial, _ alternative) bool {
		return slices.ContainsFunc(c.live(), func(id kafka.BrokerID) bool { return len(c.hosts[id].cutFrom) > 0 })
	}},
	{"^" + networkWorks, func(c *trial, _ alternative) bool { return c.networkChecked }},
	{`^the controller logs CLUSTER_AUTHORIZATION_FAILED$`, func(c *trial, _ alternative) bool { return c.controllerHangs() }},
	{`^topic \S+ never had partition 7$`, func(*trial, alternative) bool { return true }},
	{`^topic \S+ never had partition 1$`, func(*trial, alternative) bool { return false }},
	{`^the brokers can be reached from here$`, func(c *trial, _ alternative) bool { return !c.unreached }},
	{`^(no KRaft controller is running|the longest replica lists are right|the new list is right|that is not intended|the assignment is right|the topic was deleted on purpose|the replica list was overwritten by mistake|no "reassign execute" is running)$`, func(*trial, alternative) bool { return true }},
}

// holds evaluates a condition. first says that no earlier one of the finding holds.
func (c *trial) holds(a alternative, first bool) bool {
	if a.means != nil {
		return !slices.ContainsFunc(a.means.When, func(part report.Condition) bool { return !c.isTrue(a, part, first) })
	}
	return !slices.ContainsFunc(strings.Split(a.condition, ", and "), func(part string) bool {
		if part == "not" {
			return !first
		}
		if found := meanings(conditions, part); found != nil {
			return !found[0](c, a)
		}
		return !slices.ContainsFunc(c.facts, func(fact string) bool { return strings.Contains(part, fact) })
	})
}

func (c *trial) isTrue(a alternative, part report.Condition, first bool) bool {
	switch part.Fact {
	case report.DisksKept:
		if strings.HasSuffix(part.Says, "are not those of a deleted topic") {
			return slices.ContainsFunc(c.records, func(r *record) bool {
				return slices.Contains(part.Partitions, r.String()) &&
					slices.ContainsFunc(c.holders(r.TopicPartition, r.value), func(id kafka.BrokerID) bool { return slices.Contains(part.Brokers, id) })
			})
		}
		return slices.ContainsFunc(part.Brokers, c.exists)
	case report.DisksLost:
		return !slices.ContainsFunc(part.Brokers, c.hasDisks)
	case report.Otherwise:
		return first
	case report.Running, report.Stopped, report.Hangs, report.CutOff, report.Restored, report.NotRestored:
		return c.sees(part)
	case report.Renumbered:
		return c.successor(part.Brokers[0]) != 0 && (c.hasDisks(part.Brokers[0]) || a.means.First == nil)
	case report.LongestLog:
		return c.hasLongestLog(partitionsNamed(part.Partitions), part.Brokers[0])
	}
	a.condition, a.means = part.Says, nil
	return c.holds(a, first)
}

// sees evaluates a fact about processes, which any operator can look up.
func (c *trial) sees(part report.Condition) bool {
	running := slicesx.Filter(part.Brokers, c.up)
	switch part.Fact {
	case report.Stopped:
		return running == nil
	case report.Hangs:
		return running != nil && !slices.ContainsFunc(running, func(id kafka.BrokerID) bool { return !slices.Contains(part.Addresses, hostName(id)+":9092") })
	case report.CutOff:
		return slices.ContainsFunc(running, func(id kafka.BrokerID) bool {
			return c.hosts[id].withoutZooKeeper.Load() || c.hosts[id].lockedOut.Load()
		})
	case report.Restored, report.NotRestored:
		return c.restored == (part.Fact == report.Restored)
	}
	return running != nil
}

// hasFolders reports whether a live broker has records of a topic whose configuration a is about.
func (c *trial) hasFolders(a alternative) bool {
	return slices.ContainsFunc(c.expected(), func(r *record) bool {
		return slices.Contains(a.All, zkpaths.TopicConfigPath(r.Topic)) && slices.ContainsFunc(c.holders(r.TopicPartition, r.value), c.up)
	})
}

// cannotFetch reports whether the follower that a is about is cut off from one of its leaders.
func (c *trial) cannotFetch(a alternative) bool {
	follower := brokersIn(a.Says)[0]
	cut := func(id, from kafka.BrokerID) bool { return c.up(id) && slices.Contains(c.hosts[id].cutFrom, from) }
	return slices.ContainsFunc(slicesx.Filter(c.partitions(), a.concerns), func(tp kafka.TopicPartition) bool {
		state, _ := c.state(tp)
		return cut(follower, state.Leader) || cut(state.Leader, follower)
	})
}

func (c *trial) anyRestartedAsTold(brokers ids) bool {
	return slices.ContainsFunc(brokers, func(id kafka.BrokerID) bool { return slices.Contains(c.restartedAsTold, id) })
}

// noteRestart remembers a step that says to restart a follower only once.
func (c *trial) noteRestart(a alternative) {
	if strings.Contains(a.condition, "you have not restarted") {
		c.restartedAsTold = append(c.restartedAsTold, brokersIn(a.Says)...)
	}
}

// mayStop reports whether the rehearsal of a broker's stop passes.
func (c *trial) mayStop(id kafka.BrokerID) bool {
	_, _, code := c.call(nil, "rehearse", "stop", fmt.Sprint(id), "--zookeeper", c.address)
	return code == 0
}

// hasLongestLog compares a broker with the other replicas that are left.
func (c *trial) hasLongestLog(tps []kafka.TopicPartition, id kafka.BrokerID) bool {
	size := func(id kafka.BrokerID, tp kafka.TopicPartition) int {
		if !c.counts(id) {
			return 0
		}
		return len(c.log(id, tp))
	}
	return !slices.ContainsFunc(tps, func(tp kafka.TopicPartition) bool {
		return slices.ContainsFunc(c.assignment(tp), func(other kafka.BrokerID) bool { return size(other, tp) > size(id, tp) })
	})
}

// hasDisks reports whether a broker's disks survive, also under another id.
func (c *trial) hasDisks(id kafka.BrokerID) bool {
	return c.exists(id) || c.successor(id) != 0 && !c.hosts[id].wiped
}

// successor returns the id under which a broker's machine now runs, or 0.
func (c *trial) successor(id kafka.BrokerID) kafka.BrokerID {
	for _, other := range c.live() {
		if c.hosts[other].origin == id {
			return other
		}
	}
	return 0
}

// renumber starts the disks of a broker that is down under another id.
func (c *trial) renumber(from, to kafka.BrokerID) {
	c.tell("the disks of broker %d become those of broker %d", from, to)
	c.install(to)
	c.must(os.MkdirAll(hostName(from), 0o700))
	c.must(os.Rename(hostName(from), hostName(to)))
	for _, dir := range c.hosts[to].options.LogDirs {
		c.must(os.RemoveAll(filepath.Join(dir, "meta.properties")))
	}
	c.hosts[from].gone = true
	for _, r := range c.records {
		if i := slices.Index(r.holders, from); i >= 0 {
			r.holders[i] = to
		}
	}
	c.start(to)
}

// doByHand does an action of an alternative that has no command.
func (c *trial) doByHand(a alternative, action report.Action) {
	known := slicesx.Filter(action.Brokers, func(id kafka.BrokerID) bool { return c.hosts[id] != nil }) // an earlier step may have renumbered one
	switch action.Kind {
	case report.StartBroker:
		for _, id := range slicesx.Filter(known, func(id kafka.BrokerID) bool { return c.exists(id) || a.stops(id) }) {
			if c.hosts[id].offline != nil {
				c.kill(id)
			}
			c.start(id)
		}
	case report.StartEmpty:
		if id := action.Brokers[0]; !c.up(id) && c.hosts[id] != nil {
			if action.Partitions == nil {
				c.wipe(id)
			}
			c.removeFolders(id, action.Partitions...)
			c.start(id)
		}
	case report.Renumber:
		id := action.Brokers[0]
		machine := c.successor(id)
		c.kill(machine)
		c.renumber(machine, id)
		delete(c.hosts, machine)
	case report.StopBroker:
		for _, id := range known {
			c.kill(id)
		}
	case report.RemoveFolders:
		for _, id := range known {
			c.removeFolders(cmp.Or(c.successor(id), id), action.Partitions...)
		}
	case report.EditZnode:
		if strings.Contains(a.words, "partition.metadata") {
			c.restoreTopicID(action.Path)
		} else {
			c.correct(action.Path, strings.Contains(a.words, "raise leader_epoch"))
		}
	case report.ElectController:
		c.replaceController()
	default:
		c.t.Fatalf("UNKNOWN: how to %s without a command", action.Kind)
	}
}

// replaceController stands in for a takeover, since the controller of usurp only looks like "run". It has no guard to lose.
func (c *trial) replaceController() {
	c.typeIn(report.Command("zk", "delete", zkpaths.Controller, "--force", "--zookeeper", c.address), c.dir)
}

func (a alternative) stops(id kafka.BrokerID) bool {
	return slices.ContainsFunc(a.means.Actions, func(x report.Action) bool { return x.Kind == report.StopBroker && slices.Contains(x.Brokers, id) })
}

// failsCheckOfDisks reports whether a broker that is to restart only if it has all its folders lacks one.
func (c *trial) failsCheckOfDisks(a alternative) bool {
	return slices.ContainsFunc(a.means.First, func(check report.Check) bool {
		return check.Kind == report.HasFolders && check.Partitions == nil && a.stops(check.Brokers[0]) &&
			slices.ContainsFunc(c.partitions(), func(tp kafka.TopicPartition) bool {
				return slices.Contains(c.assignment(tp), check.Brokers[0]) && c.log(check.Brokers[0], tp) == nil
			})
	})
}

// replaceEmptyLeaders follows a step that asks whether a replica has the records, if it has no folder. It reports whether it has acted.
func (c *trial) replaceEmptyLeaders(a alternative) (acted bool) {
	if !strings.Contains(a.words, "if it lacks them, make the replica with the latest records the leader") {
		return false
	}
	for _, check := range slicesx.Filter(a.means.First, func(check report.Check) bool { return check.Kind == report.HasRecords }) {
		for _, tp := range partitionsNamed(check.Partitions) {
			state, usable := c.state(tp)
			empty := func(id kafka.BrokerID) bool {
				return c.up(id) && slices.Contains(state.ISR, id) && c.log(id, tp) == nil
			}
			longest := slicesx.Filter(c.assignment(tp), func(id kafka.BrokerID) bool {
				return c.up(id) && c.log(id, tp) != nil && c.hasLongestLog([]kafka.TopicPartition{tp}, id)
			})
			if usable && slices.ContainsFunc(check.Brokers, empty) && len(longest) > 0 {
				state.Leader, state.ISR, state.LeaderEpoch = longest[0], longest[:1], state.LeaderEpoch+1
				c.put(zkpaths.PartitionStatePath(tp), string(zkpaths.EncodePartitionState(state)))
				acted = true
			}
		}
	}
	return acted
}

var onceAnswered = regexp.MustCompile(`only if it has, ((write the corrected payload and )?elect a new controller|look at the registration, then restart broker \d+|add the listener to \S+ of broker \d+ and restart it)`)

// goAheadByHand does the simple steps that have no command until the operator has seen that a replica has the records.
func (c *trial) goAheadByHand(a alternative) {
	step := onceAnswered.FindString(a.words)
	if step == "" || slices.ContainsFunc(a.means.First, func(check report.Check) bool {
		return slices.ContainsFunc(check.Brokers, func(id kafka.BrokerID) bool { return !c.hasLongestLog(partitionsNamed(check.Partitions), id) })
	}) {
		return
	}
	if strings.Contains(step, "corrected payload") {
		c.correct(a.About, false)
	}
	if restarted := brokersIn(step); restarted != nil {
		c.restart(restarted[0])
	} else if c.failoverHazard() == "" {
		c.doByHand(a, report.Action{Kind: report.ElectController})
	}
	c.outdated = true
}

// restoreTopicID writes the id that a topic had before a trouble changed it, and keeps the other fields.
func (c *trial) restoreTopicID(path string) {
	name, _ := zkpaths.ParseTopicPath(path)
	before, _ := zkpaths.DecodeTopic(name, []byte(c.intact[path]))
	if now, err := zkpaths.DecodeTopic(name, []byte(c.zk.Data(path))); err == nil && !before.ID.IsZero() && now.ID != before.ID {
		now.ID = before.ID
		c.put(path, string(zkpaths.EncodeTopic(now)))
	}
}

// correct writes what a znode had before a trouble damaged it.
func (c *trial) correct(path string, raiseEpoch bool) {
	data := c.intact[path]
	if _, isTopic := zkpaths.ParseTopicPath(path); isTopic && data == "" { // it had been deleted, and the damage has made it again
		c.remove(path)
		return
	}
	if tp, ok := zkpaths.ParsePartitionStatePath(path); ok && raiseEpoch {
		state, err := zkpaths.DecodePartitionState(tp, []byte(data), 0)
		c.must(err)
		state.LeaderEpoch++
		data = string(zkpaths.EncodePartitionState(state))
	}
	c.put(path, data)
}

// actions are what an operator does by hand, and doctor does not judge.
var actions = []phrase[func(*trial, alternative)]{
	{`^set broker\.rack`, func(c *trial, a alternative) {
		for _, id := range brokersIn(a.words) {
			if h := c.hosts[id]; h != nil { // an earlier step may have renumbered it
				h.options.Broker.Rack, h.options.Broker.HasRack = "a", true
			}
		}
	}},
	{`^check the network|^repair the connection|^repair what they name`, func(c *trial, _ alternative) {
		for _, id := range c.live() {
			c.fault(id, "mend")
			c.hosts[id].cutFrom = nil
		}
		c.networkChecked = true
		c.facts = slices.DeleteFunc(c.facts, func(fact string) bool { return fact == "the controller logs failed" })
	}},
	{`^wait for replica\.lag\.time\.max\.ms`, func(*trial, alternative) { time.Sleep(50 * time.Second) }},
	{`^first see which partitions would go offline`, func(c *trial, _ alternative) { // and think better of it
		c.facts = slices.DeleteFunc(c.facts, func(fact string) bool { return fact == "you consider a restart" })
	}},
	{`^the leader clears the mark at its next ISR change`, func(c *trial, a alternative) {
		if replicas := c.replicas(a); len(replicas) > 1 && c.hosts[replicas[1]] != nil { // an earlier step may have taken the follower away, or renumbered it
			c.restart(replicas[1])
		}
	}},
	{`count the disks of that id as gone for good`, func(c *trial, a alternative) {
		for _, part := range a.means.When {
			for _, id := range slicesx.Filter(part.Brokers, func(id kafka.BrokerID) bool { return part.Fact == report.DisksKept && c.up(id) }) {
				c.hosts[id].origin = 0
			}
		}
	}},
	{`count the disks of the old id as gone for good`, func(c *trial, a alternative) { c.hosts[c.successor(a.absentBroker())].origin = 0 }},
	{`^reset the ACLs`, func(c *trial, a alternative) {
		for _, path := range a.All {
			c.setACL(path, openACL[0].Perms)
		}
	}},
	{`^lower min\.insync\.replicas`, func(c *trial, a alternative) {
		for _, name := range c.zk.Children(zkpaths.BrokerTopics) {
			if a.About == name || strings.HasPrefix(a.About, name+"-") {
				c.do("topics", "alter", "--topic", name, "--config", "min.insync.replicas=1")
			}
		}
	}},
	{`(^|next, )delete the marker and elect a new controller;`, func(c *trial, a alternative) {
		c.deleted = slices.DeleteFunc(c.deleted, func(topic string) bool { return slices.Contains(a.All, zkpaths.DeleteTopicPath(topic)) })
	}},
	// These leave the work to time or to other steps.
	{`^(wait|see |restart nothing until|they may be the last copy|get the commands from|keep the (files|node)|get brokers? .* back in sync|this is the controller's work)|^FIRST .*then run doctor again|^read the logs of its leaders|^its partitions (need a leader|cannot move)|; leave the election |, once that many brokers`, func(*trial, alternative) {}},
}

func (c *trial) actOut(a alternative) {
	if a.means.Question {
		c.goAheadByHand(a)
		return
	}
	found := meanings(actions, a.gist())
	if found == nil && a.means.Actions == nil {
		c.t.Fatalf("UNKNOWN: add to actions what this means: %s", a.words)
	}
	for _, act := range found {
		act(c, a)
	}
}
