package doctor

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	// maxArgument stays below Linux's limit of 128 KiB for one argument.
	maxArgument = 100_000
	// throttleFlag leaves the rate to the reader's shell, since no rate suits every cluster.
	throttleFlag = ` --throttle "${THROTTLE:--1}"`
)

// command returns a command line that reaches the cluster as this check did.
func (c *check) command(args ...string) action { return commandLine(args, c.Connect) }

// probe returns doctor with --probe, and with the file that lets it into the brokers.
func (c *check) probe(flags ...string) action {
	return c.command(slices.Concat([]string{"doctor", "--probe"}, flags, c.clientFlags())...)
}

// rehearse returns a rehearsal, with the file that lets it into the brokers.
func (c *check) rehearse(change ...string) action {
	return c.command(slices.Concat([]string{"rehearse"}, change, c.clientFlags())...)
}

func (c *check) clientFlags() []string {
	if c.Client == nil || c.Client.File == "" {
		return nil
	}
	return []string{"--command-config", c.Client.File}
}

// otherFlags returns the connect flags without --zookeeper.
func (c *check) otherFlags() []string {
	if i := slices.Index(c.Connect, "--zookeeper"); i >= 0 {
		return slices.Concat(c.Connect[:i], c.Connect[i+2:])
	}
	return c.Connect
}

// viaBrokers returns a command that goes through up to three brokers. It has no line if
// none is reachable. If they need a file that was not given, it says client.properties.
func (c *check) viaBrokers(args ...string) action {
	const file = "client.properties"
	clients := []Client{{Protocol: kafka.Plaintext}, {Protocol: kafka.SASLSSL, File: file}, {Protocol: kafka.SSL, File: file}, {Protocol: kafka.SASLPlaintext, File: file}}
	if c.Client != nil {
		clients = slices.Insert(clients, 0, *c.Client)
	}
	for _, client := range clients {
		if servers := c.bootstrapServers(client.Protocol); servers != "" {
			flags := []string{"--bootstrap-server", servers}
			if client.File != "" {
				flags = append(flags, "--command-config", client.File)
			}
			return commandLine(args, slices.Concat(flags, c.otherFlags()))
		}
	}
	return classify(args)
}

func (c *check) viaBrokersOrZooKeeper(args ...string) action {
	if a := c.viaBrokers(args...); a.line != "" {
		return a
	}
	return c.command(args...)
}

func (c *check) bootstrapServers(protocol kafka.SecurityProtocol) string {
	var servers []string
	for _, b := range c.registrations() {
		i := slices.IndexFunc(b.Payload.Endpoints, func(e kafka.Endpoint) bool { return e.Protocol == protocol && !brokermeta.IsControlPlane(e) })
		if i >= 0 && len(servers) < 3 && c.unreachable[b.ID] == nil {
			servers = append(servers, address(b.Payload.Endpoints[i]))
		}
	}
	return strings.Join(servers, ",")
}

// ifUnchanged returns a zk command that is refused if the node has changed since.
func (c *check) ifUnchanged(stat zkpaths.Stat, args ...string) action {
	if c.hasStats {
		args = append(args, "--if-version", humanize.Number(stat.Version))
	}
	return c.command(args...)
}

func (c *check) set(path string, stat zkpaths.Stat, data []byte) action {
	if tp, ok := zkpaths.ParsePartitionStatePath(path); ok {
		data = c.withNextEpoch(tp, data)
	}
	if len(data) > maxArgument {
		return piped(data, c.ifUnchanged(stat, "zk", "set", path, "-"))
	}
	return c.ifUnchanged(stat, "zk", "set", path, string(data))
}

// withNextEpoch raises the leader epoch of a state. Every write raises the znode's version, and a leader
// takes the new version only along with a new epoch. With the old one it could never change its ISR again.
func (c *check) withNextEpoch(tp kafka.TopicPartition, data []byte) []byte {
	state, _ := zkpaths.DecodePartitionState(tp, data, 0)
	if p := c.cluster.Partition(tp); p != nil && p.State.Status == zkmeta.Present {
		state.LeaderEpoch = max(state.LeaderEpoch, p.State.Payload.LeaderEpoch)
	}
	for _, b := range c.asked() { // an unusable state may be an old one. Only its epoch is out of date if a broker has the same leader and ISR.
		if v := b.View.Value.Partitions[tp]; v != nil && v.Leader == state.Leader && brokermeta.SameBrokers(v.ISR, state.ISR) {
			state.LeaderEpoch = max(state.LeaderEpoch, v.LeaderEpoch)
		}
	}
	return leaderEpochField.ReplaceAll(data, fmt.Appendf(nil, `"leader_epoch":%d`, state.LeaderEpoch+1))
}

var leaderEpochField = regexp.MustCompile(`"leader_epoch"\s*:\s*[-+.\deE]+`)

// setState writes another leader and ISR into a usable state.
func (c *check) setState(p partition, leader kafka.BrokerID, isr ids) action {
	state := p.State.Payload
	if leader != state.Leader {
		state.Recovery = kafka.Recovered
	}
	state.Leader, state.ISR = leader, isr
	return c.set(p.statePath(), p.State.Stat, zkpaths.EncodePartitionState(state))
}

func (c *check) delete(path string, stat zkpaths.Stat) action {
	return c.ifUnchanged(stat, "zk", "delete", path)
}

func (c *check) deleteAll(paths []string, flags ...string) []action {
	return slicesx.Map(paths, func(path string) action { return c.command(append([]string{"zk", "delete", path}, flags...)...) })
}

func (c *check) setTopic(t *zkmeta.Topic, payload zkpaths.Topic) action {
	if !payload.ID.IsZero() {
		payload.Version = 3 // earlier versions would drop the id
	}
	return c.set(zkpaths.TopicPath(t.Name), t.Stat, zkpaths.EncodeTopic(payload))
}

// assign returns a command for each topic that gives the partitions other
// replicas. Everything else in the topic's znode stays.
func (c *check) assign(ps []partition, replicas func(partition) ids) []action {
	return slicesx.Map(byTopic(ps), func(ps []partition) action {
		changed := map[int32]ids{}
		for _, p := range ps {
			changed[p.id().Partition] = replicas(p)
		}
		payload := ps[0].topic.Payload
		payload.Partitions = slicesx.Map(payload.Partitions, func(a zkpaths.PartitionAssignment) zkpaths.PartitionAssignment {
			if replicas, ok := changed[a.Partition]; ok {
				a.ReplicaAssignment = kafka.ReplicaAssignment{Replicas: replicas}
			}
			return a
		})
		return c.setTopic(ps[0].topic, payload)
	})
}

// topUp returns the distinct brokers of have, followed by live ones until there are
// n or no more. It spreads them over the racks, and starts elsewhere for each partition.
func (c *check) topUp(tp kafka.TopicPartition, have ids, n int) ids {
	return c.racks().TopUp(have, n, int(uint16(kafka.JavaHash(tp.Topic)+tp.Partition)))
}

func (f *facts) rack(id kafka.BrokerID) string {
	if b := f.cluster.Broker(id); b != nil {
		return b.Payload.Rack
	}
	return ""
}

func (f *facts) liveBrokers() int { return len(f.eligible.BrokerIDs()) }

// move returns the commands that plan, rehearse and carry out a reassignment of
// some topics, or of all if there are none.
func (c *check) move(name string, topics []string, goal ...string) []action {
	dir := fmt.Sprintf("plan-%s-%x", name, c.cluster.Zxid) // generate needs a new directory
	generate := func(selection ...string) action {
		return c.command(slices.Concat([]string{"reassign", "generate"}, selection, goal, []string{"--out-dir", dir})...)
	}
	if all := slicesx.Map(c.topics, topicName); topics == nil && len(slicesx.Filter(all, legalName)) < len(all) {
		topics = all
	}
	legal := slicesx.Filter(topics, legalName) // one illegal name would spoil the whole plan
	if legal == nil && topics != nil {
		return []action{refusedMove(topics[0])}
	}
	topics = legal
	first := generate("--all-topics")
	if len(strings.Join(topics, " ")) > maxArgument || slices.ContainsFunc(topics, looksLikeFlag) {
		entries := slicesx.Map(topics, func(name string) string { return fmt.Sprintf(`{"topic":%q}`, name) })
		first = piped([]byte(`{"topics":[`+strings.Join(entries, ",")+`]}`), generate("--topics-to-move-json-file", "-"))
	} else if len(topics) > 0 {
		first = generate(topics...)
	}
	rehearse := c.rehearse("reassign", dir+"/all.json", "--by-znode")
	return []action{first, rehearse, c.command("reassign", "execute", dir, "--wait").throttled()}
}

func looksLikeFlag(arg string) bool { return strings.HasPrefix(arg, "-") }

// explain returns the command that says why a partition has its leader.
func (c *check) explain(p partition) action {
	if looksLikeFlag(p.String()) {
		return commandLine(slices.Concat([]string{"timeline", "explain"}, c.Connect, []string{"--", p.String()}), nil)
	}
	return c.command("timeline", "explain", p.String())
}

// planOf returns a reassignment file that gives the partitions a target.
func planOf(ps []partition, target func(partition) ids) []byte {
	return zkpaths.EncodeReassignments(slicesx.Map(ps, func(p partition) zkpaths.Reassignment {
		return zkpaths.Reassignment{Partition: p.id(), Replicas: target(p)}
	}))
}

// currentPlan returns a reassignment file that names the partitions as they are.
func currentPlan(ps []partition) []byte { return planOf(ps, partition.Target) }
