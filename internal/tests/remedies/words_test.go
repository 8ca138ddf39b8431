package remedies

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

type ids = []kafka.BrokerID

var (
	brokerList    = regexp.MustCompile(`\bbroker(s? |\.id=)\d+((, | and | or )\d+)*`)
	partitionName = regexp.MustCompile(`[\w.-]+-\d+`)
	number        = regexp.MustCompile(`\d+`)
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

func (a alternative) concerns(tp kafka.TopicPartition) bool {
	return slices.Contains(a.All, tp.String()) || slices.Contains(a.All, zkpaths.PartitionStatePath(tp))
}

func (c *trial) gone(id kafka.BrokerID) bool   { return c.hosts[id] == nil || c.hosts[id].gone }
func (c *trial) exists(id kafka.BrokerID) bool { return !c.gone(id) }

// replicas returns those of the partitions that an alternative is about.
func (c *trial) replicas(a alternative) ids {
	return slices.Concat(slicesx.Map(slicesx.Filter(c.partitions(), a.concerns), c.assignment)...)
}

// inSync returns the members of their ISRs.
func (c *trial) inSync(a alternative) (all ids) {
	for _, tp := range slicesx.Filter(c.partitions(), a.concerns) {
		state, _ := c.state(tp)
		all = append(all, state.ISR...)
	}
	return all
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

// conditions are those that follow from the cluster. Any other holds only if it is among the troubles' facts.
var conditions = []phrase[func(*trial, alternative) bool]{
	{`^(it|broker .*) (can come back with its disks|exists( and has its disks)?)$`, func(c *trial, a alternative) bool { return slices.ContainsFunc(a.brokers(), c.exists) }},
	{`^a replica list was written without|does not know the replica$`, func(c *trial, a alternative) bool { return c.unawareLeaders(a) != nil }},
	{`^it can be repaired with its files$`, func(c *trial, a alternative) bool { return c.exists(a.brokers()[0]) }},
	{`^its files are lost$`, func(c *trial, a alternative) bool { return c.gone(a.brokers()[0]) }},
	{`^brokers? .* can be started$`, func(c *trial, a alternative) bool { return !slices.ContainsFunc(a.brokers(), c.gone) }},
	{`^(its disks are gone for good|it does not exist, or its disks are gone)$`, func(c *trial, a alternative) bool {
		id := brokersIn(a.About, a.BecauseOf)[0]
		return c.gone(id) && c.successor(id) == 0
	}},
	{`^it came back under a new id`, func(c *trial, a alternative) bool { return c.successor(brokersIn(a.words)[0]) != 0 }},
	{`^the in-sync replicas are gone for good$`, func(c *trial, a alternative) bool { return !slices.ContainsFunc(c.inSync(a), c.hasDisks) }},
	{`^only a replica outside the ISR can come back$`, func(c *trial, a alternative) bool {
		return !slices.ContainsFunc(c.inSync(a), c.hasDisks) && slices.ContainsFunc(c.replicas(a), c.exists)
	}},
	{`^(all replicas are gone for good|the assignment is wrong)$`, func(c *trial, a alternative) bool { return !slices.ContainsFunc(c.replicas(a), c.hasDisks) }},
	{`^a broker has folders of that name`, (*trial).hasFolders},
	{`^no broker has$`, func(c *trial, a alternative) bool { return !c.hasFolders(a) }},
	{`^the log is longer on`, func(c *trial, a alternative) bool { return !c.hasLongestLog(a, brokersIn(a.words)[0]) }},
	{`has the longest log$`, func(c *trial, a alternative) bool { return c.hasLongestLog(a, brokersIn(a.words)[0]) }},
	{`^(a leader logs that its ISR changes are refused|the controller logs CLUSTER_AUTHORIZATION_FAILED)$`, func(c *trial, _ alternative) bool { return c.controllerHangs() }},
	{`^(that is not intended|the assignment is right|the topic was deleted on purpose|the replica list was overwritten by mistake|no "reassign execute" is running)$`, func(*trial, alternative) bool { return true }},
}

// holds evaluates a condition. first says that no earlier one of the finding holds.
func (c *trial) holds(a alternative, first bool) bool {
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

// hasFolders reports whether a live broker has records of a topic whose configuration a is about.
func (c *trial) hasFolders(a alternative) bool {
	return slices.ContainsFunc(c.expected(), func(r *record) bool {
		return slices.Contains(a.All, zkpaths.TopicConfigPath(r.Topic)) && slices.ContainsFunc(c.holders(r.TopicPartition, r.value), c.up)
	})
}

// hasLongestLog compares a broker with the other live replicas.
func (c *trial) hasLongestLog(a alternative, id kafka.BrokerID) bool {
	return !slices.ContainsFunc(slicesx.Filter(c.partitions(), a.concerns), func(tp kafka.TopicPartition) bool {
		return slices.ContainsFunc(c.assignment(tp), func(other kafka.BrokerID) bool { return c.up(other) && len(c.log(other, tp)) > len(c.log(id, tp)) })
	})
}

// unawareLeaders returns the leaders that do not know all replicas which ZooKeeper has.
func (c *trial) unawareLeaders(a alternative) ids {
	return slicesx.Filter(c.live(), func(id kafka.BrokerID) bool {
		status, err := c.hosts[id].process.Fault(c.t.Context(), brokers.FaultRequest{Broker: id, Op: "status"})
		c.must(err)
		return slices.ContainsFunc(status.State.Partitions, func(p brokers.PartitionSnapshot) bool {
			return a.concerns(p.Partition) && p.Leader == id && len(kafka.Without(c.assignment(p.Partition), p.Replicas)) > 0
		})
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

// actions are what an operator does by hand.
var actions = []phrase[func(*trial, alternative)]{
	{`^(start( or restart)? it|do so)($|;)`, func(c *trial, a alternative) {
		for _, id := range slicesx.Filter(a.brokers(), c.exists) {
			if c.hosts[id].offline != nil {
				c.kill(id)
			}
			c.start(id)
		}
	}},
	{`^restart the leader`, func(c *trial, a alternative) {
		for _, id := range c.unawareLeaders(a) {
			c.restart(id)
		}
	}},
	{`^start it and run doctor again`, func(c *trial, a alternative) {
		c.start(slicesx.Filter(c.replicas(a), c.exists)...)
		c.outdated = true
	}},
	{`^stop broker \d+ and run doctor again`, func(c *trial, a alternative) {
		c.kill(brokersIn(a.words)[0])
		c.outdated = true
	}},
	{`elect broker \d+, which has the longest live log`, func(c *trial, a alternative) {
		stop, elect, _ := strings.Cut(a.words, "elect broker")
		if id := brokersIn("broker" + elect)[0]; !c.hasLongestLog(a, id) {
			c.t.Fatalf("WRONG: broker %d does not have the longest log", id)
		}
		for _, id := range brokersIn(stop) {
			c.kill(id)
			c.settle()
		}
	}},
	{`remove the folders of these partitions`, func(c *trial, a alternative) {
		for _, id := range a.brokers() {
			c.removeFolders(cmp.Or(c.successor(id), id), partitionName.FindAllString(a.words, -1)...)
		}
	}},
	{`stop broker \d+, move these directories out`, func(c *trial, a alternative) {
		id := a.brokers()[0]
		if c.hosts[id] == nil { // an earlier step has renumbered it
			return
		}
		c.kill(id)
		c.removeFolders(id, a.All...)
		c.start(id)
	}},
	{`restart broker \d+, which (writes it again|copies its replicas)|^restart broker \d+; the controller|^do so and restart|^add the listener to`, func(c *trial, a alternative) { c.restart(a.brokers()[0]) }},
	{`start a new one with broker\.id=`, func(c *trial, a alternative) {
		if id := brokersIn(a.About, a.BecauseOf)[0]; !c.up(id) {
			c.wipe(id)
			c.start(id)
		}
	}},
	{`^restart it with broker\.id=`, func(c *trial, a alternative) {
		id := brokersIn(a.words)[0]
		machine := c.successor(id)
		c.kill(machine)
		c.renumber(machine, id)
		delete(c.hosts, machine)
	}},
	{`^check the network|^repair the connection`, func(c *trial, _ alternative) {
		for _, id := range c.live() {
			c.fault(id, "mend")
		}
	}},
	{`^first see which partitions would go offline`, func(c *trial, _ alternative) { c.facts = nil }}, // and think better of it
	{`^the leader clears the mark at its next ISR change`, func(c *trial, a alternative) { c.restart(c.replicas(a)[1]) }},
	{`^print the payload, correct it`, func(c *trial, a alternative) { c.put(a.About, c.intact[a.About]) }},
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
	{`^delete the marker and elect`, func(c *trial, a alternative) {
		c.deleted = slices.DeleteFunc(c.deleted, func(topic string) bool { return slices.Contains(a.All, zkpaths.DeleteTopicPath(topic)) })
	}},
	{`then run doctor again, before any later step`, func(c *trial, _ alternative) { c.outdated = true }},
	// These leave the work to time or to other steps.
	{`^(wait|see |restart nothing until|they may be the last copy|get the commands from|keep the (files|node)|do not restart|get brokers? .* back in sync|this is the controller's work)|^FIRST .*then run doctor again|^its partitions need a leader|\(no commands|, once that many brokers`, func(*trial, alternative) {}},
}

func (c *trial) actOut(a alternative) {
	found := meanings(actions, a.words)
	if found == nil && a.commands == nil {
		c.t.Fatalf("UNKNOWN: add to actions what this means: %s", a.words)
	}
	for _, act := range found {
		act(c, a)
	}
}

// losses are the words with which a remedy may lose records of its partitions, and say which.
var losses = []phrase[func(*trial, alternative, *record) bool]{
	{`the records that it lacks are lost`, func(c *trial, a alternative, r *record) bool {
		state, _ := c.state(r.TopicPartition)
		if _, promised, ok := strings.Cut(a.words, "elect "); ok && strings.Contains(promised, "has the longest live log") {
			return !slices.Contains(r.holders, brokersIn(promised)[0])
		}
		return state.Leader != kafka.NoLeader && !slices.Contains(r.holders, state.Leader)
	}},
	{`records that only broker \d+ has are lost`, func(_ *trial, a alternative, r *record) bool { return slices.Equal(r.holders, brokersIn(a.words)) }},
}

func (c *trial) acceptLosses(a alternative) {
	for _, lost := range meanings(losses, a.words) {
		c.giveUp(func(r *record) bool { return a.concerns(r.TopicPartition) && lost(c, a, r) })
	}
}
