package routes

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

type row struct {
	name           string
	topic          string // that the harm is done to
	freeBytes      int    // see startCluster
	setUp          func(*cluster)
	harm, neighbor change
	refusal        string            // a pattern
	excuses        map[string]excuse // by route
}

// An excuse says why a route does not refuse a harm. The test checks its verdict, so that it cannot go stale.
type excuse struct {
	verdict verdict
	because string
}

var (
	znodesOnly     = excuse{accepted, "this route judges by the znodes alone, and only the brokers know"}
	noSettingsForm = excuse{noSuchWay, "no form changes a topic's settings"}
	onlyByZnode    = excuse{noSuchWay, "only zk and the editor delete this znode"}
	notRehearsed   = excuse{noSuchWay, "the creation of a topic cannot be rehearsed"}
)

const offsets, transactions = "__consumer_offsets", "__transaction_state"

var table = []row{
	{
		name: "move to a broker that has just died", topic: "t",
		setUp: func(c *cluster) {
			c.create("t --replica-assignment 3:4")
			c.crash(4)
		},
		harm: move("t", "4"), neighbor: move("t", "3"),
		refusal: "none answers",
		excuses: map[string]excuse{zk: znodesOnly, editor: znodesOnly},
	},
	{
		name: "cancel just after the old broker has died", topic: "t",
		setUp: func(c *cluster) {
			c.moveHalfWay()
			c.crash(2)
		},
		harm: cancel(), neighbor: move("t", "3"),
		refusal: "none answers",
		excuses: map[string]excuse{zk: znodesOnly, editor: znodesOnly},
	},
	{
		name: "cancel after the old broker has left the ISR", topic: "t",
		setUp: func(c *cluster) {
			c.moveHalfWay()
			c.fault("kill", 2)
			c.awaitState("t", `"isr":\[3\]`)
		},
		harm: cancel(), neighbor: move("t", "3"),
		refusal: "every (live )?in-sync replica",
	},
	{
		name: "let a broker replace the guard against lost disks", topic: "t",
		freeBytes: 1 << 30,
		setUp: func(c *cluster) {
			c.byZnode("zk create /note x --yes", "")
			c.holdUnderRun()
		},
		harm: change{znode: zkpaths.Controller, remove: true}, neighbor: change{znode: "/note", remove: true},
		refusal: "keep t-0 offline.*--take-over",
		excuses: map[string]excuse{brokers: onlyByZnode, zooKeeper: onlyByZnode, rehearsal: onlyByZnode, actions: onlyByZnode},
	},
	{
		name: "create an internal topic that is not compacted", topic: offsets,
		setUp: func(c *cluster) { c.compactInAdvance(transactions) },
		harm:  creation(offsets, internalPartitions, "delete"), neighbor: creation(transactions, internalPartitions, "compact"),
		refusal: "retention deletes committed",
		excuses: map[string]excuse{rehearsal: notRehearsed},
	},
	{
		name: "create an internal topic with too few partitions", topic: transactions,
		setUp: func(c *cluster) { c.compactInAdvance(offsets, transactions) },
		harm:  creation(transactions, 2, "compact"), neighbor: creation(offsets, internalPartitions, "compact"),
		refusal: "one of Kafka's internal topics",
		excuses: map[string]excuse{zk: znodesOnly, editor: znodesOnly, rehearsal: notRehearsed},
	},
	{
		name: "delete an internal topic", topic: offsets, setUp: createBothKinds,
		harm: deletion(offsets), neighbor: deletion("t"),
		refusal: "one of Kafka's internal topics",
	},
	{
		name: "grow an internal topic", topic: offsets, setUp: createBothKinds,
		harm: growth(offsets), neighbor: growth("t"),
		refusal: "one of Kafka's internal topics",
	},
	{
		name: "let retention delete an internal topic's records", topic: offsets, setUp: createBothKinds,
		harm: setting(offsets, "cleanup.policy", "delete"), neighbor: setting("t", "cleanup.policy", "delete"),
		refusal: "retention deletes committed",
		excuses: map[string]excuse{actions: noSettingsForm},
	},
	{
		// Emulated brokers load the settings of every release. So TestByZnodeRefusesWhatABrokerCannotLoad has those
		// that only some releases cannot load, which zk and the editor cannot see.
		name: "a setting that no broker can load", topic: "t", setUp: createBothKinds,
		harm: setting("t", "retention.ms", "7d"), neighbor: setting("t", "retention.ms", "604800000"),
		refusal: "whole number",
		excuses: map[string]excuse{actions: noSettingsForm},
	},
	{
		name: "a plan that cannot fit", topic: "big",
		freeBytes: 200_000,
		setUp: func(c *cluster) {
			c.create("big --replica-assignment 2")
			c.create("t --replica-assignment 2")
			c.produce("big", 300_000)
		},
		harm: move("big", "2,3"), neighbor: move("t", "2,3"),
		refusal: "cannot fit",
		excuses: map[string]excuse{zk: znodesOnly, editor: znodesOnly},
	},
	{
		name: "an overlong throttle list", topic: "wide",
		setUp: func(c *cluster) {
			c.create("wide --replica-assignment " + strings.Repeat("1:2:3,", widePartitions-1) + "1:2:3")
		},
		harm: throttledMoves(widePartitions), neighbor: throttledMoves(10),
		refusal: "32767 bytes",
		excuses: map[string]excuse{actions: {noSuchWay, "no form throttles a reassignment"}},
	},
}

// createBothKinds creates an internal topic and an ordinary one, which are alike in all else.
func createBothKinds(c *cluster) {
	c.create(offsets + " t --replica-assignment 1:2 --set cleanup.policy=compact --force")
}

// compactInAdvance writes the configuration znodes, which come first when topics are created by znode.
func (c *cluster) compactInAdvance(topics ...string) {
	for _, topic := range topics {
		c.byZnode("zk create --yes "+zkpaths.TopicConfigPath(topic)+" "+setting(topic, "cleanup.policy", "compact").data, "")
	}
}

// crash stops a broker, whose registration stays. The controller is left on another.
func (c *cluster) crash(id int) {
	if strings.Contains(c.get(zkpaths.Controller), fmt.Sprintf(`"brokerid":%d,`, id)) {
		c.Fatalf("broker %d is the controller", id)
	}
	c.fault("crash", id)
}

// moveHalfWay reassigns t-0 from broker 2 to the brokers 3 and 4, of which only broker 3 catches up.
func (c *cluster) moveHalfWay() {
	c.create("t --replica-assignment 2")
	c.fault("pause", 4)
	c.run("reassign execute - --yes --bootstrap-server "+c.brokers, move("t", "3,4").plan)
	c.awaitState("t", `"isr":\[2,3\]`)
}

// holdUnderRun lets "run" take over. Broker 2, the last member of the ISR of t-0, then returns empty while broker 3 is down.
func (c *cluster) holdUnderRun() {
	c.create("t --replica-assignment 2:3")
	c.produce("t", 100_000)
	c.fault("kill", 3)
	c.awaitState("t", `"isr":\[2\]`)
	c.fault("kill", 2)
	c.awaitState("t", `"leader":-1`)
	folder := filepath.Join(c.dataDir, "broker-2", "t-0")
	_, err := os.Stat(folder)
	c.must(err)
	c.must(os.RemoveAll(folder))
	run := exec.Command(program, "run", "--take-over", "--zookeeper", c.zooKeeper, "--broker-id", "1000", "--listener", "PLAINTEXT://127.0.0.1:0")
	testenv.Start(c.T, "run", run).Await("the takeover", func() bool { return strings.Contains(c.get(zkpaths.Controller), `"brokerid":1000`) })
	c.fault("start", 2)
}

func entry(topic string, partition int, replicas string) string {
	return fmt.Sprintf(`{"topic":%q,"partition":%d,"replicas":[%s]}`, topic, partition, replicas)
}

func planOf(entries ...string) string {
	return `{"version":1,"partitions":[` + strings.Join(entries, ",") + `]}`
}

func move(topic, replicas string) change {
	plan := planOf(entry(topic, 0, replicas))
	return change{
		command: "reassign execute - --additional", plan: plan,
		action: "move?partition=" + topic + "-0&replicas=" + replicas,
		znode:  zkpaths.ReassignPartitions, data: plan,
	}
}

// cancel undoes moveHalfWay. The routes without a cancellation move the partition back, which is the same.
func cancel() change {
	back := move("t", "2")
	back.command, back.plan = "reassign cancel --all", ""
	return back
}

// internalPartitions is the brokers' number for both internal topics.
const internalPartitions = 50

// creation needs compactInAdvance for a compacted topic by znode. The dashboard's form cannot compact a topic,
// so in place of a correct internal topic it creates an ordinary one.
func creation(topic string, partitions int, policy string) change {
	var rows []string
	for p := range partitions {
		rows = append(rows, fmt.Sprintf(`"%d":[1]`, p))
	}
	inForm := topic
	if policy == "compact" && partitions == internalPartitions {
		inForm = "t"
	}
	return change{
		command: fmt.Sprintf("topics create %s --partitions %d --set cleanup.policy=%s", topic, partitions, policy),
		action:  fmt.Sprintf("create-topic?partitions=%d&topic=%s", partitions, inForm),
		znode:   zkpaths.TopicPath(topic), data: `{"version":1,"partitions":{` + strings.Join(rows, ",") + `}}`,
	}
}

func deletion(topic string) change {
	return change{command: "topics delete " + topic, action: "delete-topic?topic=" + topic, znode: zkpaths.DeleteTopicPath(topic)}
}

func growth(topic string) change {
	return change{
		command: "topics alter " + topic + " --partitions 2",
		action:  "grow-topic?partitions=2&topic=" + topic,
		znode:   zkpaths.TopicPath(topic), data: `{"version":3,"topic_id":"TOPIC_ID","partitions":{"0":[1,2],"1":[2,3]}}`,
	}
}

func setting(topic, key, value string) change {
	return change{
		command: "topics alter " + topic + " --set " + key + "=" + value,
		znode:   zkpaths.TopicConfigPath(topic), data: string(zkpaths.EncodeConfig(map[string]string{key: value})),
	}
}

// widePartitions is just enough for the throttled replicas of three brokers to exceed a string of Kafka's protocol.
const widePartitions = 1800

// throttledMoves moves the first partitions of the topic "wide". By znode, the throttle is a change of its own.
func throttledMoves(partitions int) change {
	var entries, throttled []string
	for p := range partitions {
		entries = append(entries, entry("wide", p, "1,2,4"))
		throttled = append(throttled, fmt.Sprintf("%d:1,%[1]d:2,%[1]d:3", p))
	}
	ch := setting("wide", "leader.replication.throttled.replicas", strings.Join(throttled, ","))
	ch.command, ch.plan = "reassign execute - --throttle 10MB", planOf(entries...)
	return ch
}
