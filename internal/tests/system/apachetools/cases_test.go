package apachetools

// A stage is a condition of the cluster. Each follows from the one before.
type stage string

const (
	healthy     stage = "healthy"
	sick        stage = "broker 3 is down"
	noBroker    stage = "all brokers are down"
	noZooKeeper stage = "ZooKeeper is down"
)

var stages = []stage{healthy, sick, noBroker, noZooKeeper}

var standingTopics = []string{
	"topics create orders --replica-assignment 1:2:3,2:3:1",
	"topics create strict --replica-assignment 1:3 --set min.insync.replicas=2",
	"topics create fine --replica-assignment 1:2",
	"topics create solo --replica-assignment 3",
	"topics create __consumer_offsets --replica-assignment 1:2 --force",
}

// setup has the commands that give a case its own topic.
type setup struct {
	lines       []string
	beforeStage bool // they need brokers that the stage stops
	lastByZnode bool // the last one uses --zookeeper
}

const create = "topics create TOPIC --set retention.ms=9000000 --replica-assignment "

var (
	nothing         = setup{}
	topic           = setup{lines: []string{create + "1:2"}}
	early           = setup{lines: topic.lines, beforeStage: true}
	secondLeads     = setup{lines: []string{create + "1:2", "reassign execute " + plan("2,1")}}
	throttled       = setup{lines: []string{create + "1:2", "reassign execute --throttle 1000000 " + plan("2,3")}}
	firstIsDown     = setup{lines: []string{create + "3:1"}}
	stalled         = setup{lines: []string{create + "3:1", "reassign execute --throttle 1000000 " + plan("3,2")}}
	stalledByZnode  = setup{lines: []string{create + "3:1,1:2", "reassign execute " + plan("3,2")}, lastByZnode: true}
	stalledByBroker = setup{lines: stalledByZnode.lines}
	leaderless      = setup{lines: []string{create + "3:2"}, beforeStage: true}
)

const (
	emptyPlan      = `--reassignment-json-file @{"version":1,"partitions":[]}`
	secondPlan     = `--reassignment-json-file @{"version":1,"partitions":[{"topic":"TOPIC","partition":1,"replicas":[2,1]}]}`
	topicsFile     = `--topics-to-move-json-file @{"version":1,"topics":[{"topic":"TOPIC"}]}`
	partitionsFile = `--path-to-json-file @{"partitions":[{"topic":"TOPIC","partition":0}]}`
)

func plan(replicas string) string {
	return `--reassignment-json-file @{"version":1,"partitions":[{"topic":"TOPIC","partition":0,"replicas":[` + replicas + `]}]}`
}

// testCase is a command line with its expectation for each way. An expectation is one of
// the constants below, or says how our command differs from Apache's tool: by its exit
// code, in that it "prints" or is "silent", or by an "other effect".
//
// A command of ours must not succeed without doing what Apache's tool does, and must not
// print where a script counts on silence. docs/differences.md lists what is easy to miss.
type testCase struct {
	line                   string
	given                  setup
	byBrokers, byZooKeeper string
}

const (
	equal     = "equal"
	notShared = "not shared" // Apache's tool cannot do that by this way, or the way does not matter
)

var cases = map[stage][]testCase{
	healthy: {
		{"topics describe --under-replicated-partitions", nothing, equal, equal},
		{"topics describe --under-min-isr-partitions", nothing, equal, notShared},
		{"topics describe --unavailable-partitions", nothing, equal, equal},
		{"topics describe --under-replicated-partitions --topic orders", nothing, equal, equal},
		{"topics describe --under-replicated-partitions --exclude-internal", nothing, equal, equal},
		{"topics describe --under-replicated-partitions --unavailable-partitions", nothing, equal, notShared},
		{"topics describe --topic strict --at-min-isr-partitions", nothing, equal, notShared},
		{"topics describe --topic orders --at-min-isr-partitions", nothing, equal, notShared},
		{"topics describe --topics-with-overrides", nothing, "exit 2, not 0; silent", "exit 2, not 0; silent"},
		// With the zero id, Apache's tool goes by the name.
		{"topics describe --topic orders --topic-id AAAAAAAAAAAAAAAAAAAAAA", nothing, "exit 2, not 0; silent", notShared},
		{"topics describe", nothing, equal, equal},
		{"topics describe --topic orders", nothing, equal, equal},
		{"topics describe --topic ord.*", nothing, equal, equal},
		{"topics describe --topic orders,fine", nothing, "exit 1, not 0; silent", "exit 1, not 0; silent"},
		{"topics describe --topic orders,fine --if-exists", nothing, "exit 1, not 0; silent", "exit 1, not 0; silent"},
		{"topics describe --topic __consumer_offsets --exclude-internal", nothing, "exit 0, not 1; silent", "exit 0, not 1; silent"},
		{"topics list", nothing, equal, equal},
		{"topics list --topic orders", nothing, equal, equal},
		{"topics list --topic orders|fine", nothing, equal, equal},
		{"topics list --topic orders,fine", nothing, "exit 1, not 0; silent", "exit 1, not 0; silent"},
		// A legal name is never a pattern, and Go has no lookahead.
		{"topics list --topic f.ne", nothing, "silent", "silent"},
		{"topics list --topic (?!__).*", nothing, "exit 2, not 0; silent", "exit 2, not 0; silent"},
		{"topics list --topic __.* --exclude-internal", nothing, equal, equal},
		{"topics list --command-config @client.id=script", nothing, equal, notShared},
		{"topics create --topic TOPIC", nothing, equal, notShared},
		{"topics create --topic TOPIC --partitions 2 --replication-factor 3", nothing, equal, equal},
		{"topics create --topic TOPIC --partitions 1 --replication-factor 1 --disable-rack-aware", nothing, notShared, "exit 2, not 0; silent; other effect"},
		{"topics create --topic TOPIC --replica-assignment 1:2,2:3", nothing, equal, equal},
		{"topics create --topic TOPIC --replica-assignment 1:2 --config retention.ms=1000 --config cleanup.policy=compact,delete", nothing, equal, equal},
		{"topics create --topic TOPIC --replica-assignment 1 --if-not-exists", nothing, equal, equal},
		{"topics create --topic TOPIC --partitions 1 --replication-factor 4", nothing, equal, equal},
		{"topics create --topic TOPIC --partitions 0 --replication-factor 1", nothing, equal, equal},
		{"topics create --topic TOPIC --replica-assignment 1:1", nothing, "exit 2, not 1; silent", "exit 2, not 1; silent"},
		{"topics create --topic TOPIC --replica-assignment 1:2,3", nothing, "exit 2, not 1; silent", "exit 2, not 1; silent"},
		{"topics create --topic TOPIC --replica-assignment 1:9", nothing, equal, equal},
		{"topics create --topic TOPIC --replica-assignment 1 --partitions 1", nothing, "exit 2, not 1", "exit 2, not 1"},
		{"topics create --topic TOPIC --replica-assignment 1 --config no.such.key=1", nothing, equal, equal},
		{"topics create --topic TOPIC --replica-assignment 1 --config retention.ms=soon", nothing, equal, equal},
		{"topics create --topic TOPIC/x --replica-assignment 1", nothing, "exit 2, not 1; silent", "exit 2, not 1; silent"},
		{"topics create --topic TOPIC --replica-assignment 3", topic, equal, equal},
		{"topics create --topic TOPIC --replica-assignment 3 --if-not-exists", topic, "prints", "prints"},
		{"topics alter --topic TOPIC --partitions 3", topic, "prints", equal},
		{"topics alter --topic TOPIC --partitions 1", topic, equal, equal},
		{"topics alter --topic TOPIC --partitions 2 --replica-assignment 1:2,3:1", topic, "prints", equal},
		{"topics alter --topic TOPIC --partitions 2 --replica-assignment 1:2,3:9", topic, equal, "exit 0, not 1; other effect"},
		{"topics alter --topic TOPIC --partitions 2 --replica-assignment 1:2,3", topic, "exit 2, not 1; silent", "exit 2, not 1; silent"},
		{"topics alter --topic TOPIC --partitions 2 --if-exists", topic, "exit 2, not 0; other effect", "exit 2, not 0; silent; other effect"},
		{"topics alter --topic __consumer_offsets --partitions 2 --replica-assignment 1:2,1:2", nothing, notShared, "exit 4, not 1; silent"},
		// From 3.0 on, Apache leaves settings to kafka-configs.sh.
		{"topics alter --topic TOPIC --config retention.ms=5000", topic, "exit 0, not 1; prints; other effect", equal},
		{"topics alter --topic TOPIC --config no.such.key=1", topic, "prints", equal},
		{"topics alter --topic TOPIC --delete-config retention.ms", topic, "exit 0, not 1; prints; other effect", equal},
		{"topics alter --topic TOPIC --delete-config segment.ms", topic, "exit 0, not 1; prints", "exit 1, not 0"},
		{"topics alter --topic TOPIC.* --partitions 2", topic, "exit 1, not 0; prints; other effect", "exit 1, not 0; other effect"},
		{"topics delete --topic TOPIC", topic, "prints", equal},
		{"topics delete --topic TOPIC --if-exists", topic, "prints", equal},
		{"topics delete --topic TOPIC.*", topic, "exit 1, not 0; prints; other effect", "exit 1, not 0; other effect"},
		{"topics delete --topic TOPIC.* --if-exists", topic, "exit 1, not 0; prints; other effect", "exit 1, not 0; other effect"},
		{"topics delete --topic TOPIC,other --if-exists", topic, "exit 1, not 0; prints; other effect", "exit 1, not 0; other effect"},
		{"reassign list", nothing, equal, notShared},
		{"reassign generate " + topicsFile + " --broker-list 2,3", topic, equal, equal},
		{"reassign generate " + topicsFile + " --broker-list 2,3 --disable-rack-aware", topic, equal, equal},
		{"reassign generate " + topicsFile + " --broker-list 3", topic, "silent", "silent"},
		{"reassign generate " + topicsFile + " --broker-list 2,2", topic, "exit 2, not 1; silent", "exit 2, not 1; silent"},
		{"reassign generate " + topicsFile + " --broker-list 2,9", topic, "silent", "silent"},
		{"reassign execute " + plan("2,3"), topic, equal, equal},
		{"reassign execute " + plan("1,2"), topic, equal, equal},
		{"reassign execute " + plan("2,9"), topic, equal, "silent"},
		{"reassign execute " + plan("2,2"), topic, "exit 2, not 1; silent", "exit 2, not 1; silent"},
		{"reassign execute " + plan("2,3") + " --throttle 1000000", topic, equal, equal},
		{"reassign execute " + plan("2,3") + " --replica-alter-log-dirs-throttle 1000000", topic, equal, notShared},
		{"reassign execute " + plan("2,3") + " --timeout 10000", topic, "exit 2, not 0; silent; other effect", notShared},
		{"reassign execute " + plan("2,3") + " --additional", topic, equal, notShared},
		{"reassign execute " + emptyPlan, nothing, "exit 2, not 1; silent", "exit 2, not 1; silent"},
		{`reassign execute --reassignment-json-file @{"version":1}`, nothing, "exit 2, not 1; silent", "exit 2, not 1; silent"},
		{"reassign execute --reassignment-json-file @garbled", nothing, "exit 2, not 1; silent", "exit 2, not 1; silent"},
		{"reassign verify " + plan("1,2"), topic, equal, equal},
		{"reassign verify " + plan("2,3"), topic, "exit 1, not 0", "exit 1, not 0"},
		{"reassign verify " + plan("2,3"), throttled, equal, equal},
		{"reassign verify " + plan("2,3") + " --preserve-throttles", throttled, equal, equal},
		{"reassign verify " + emptyPlan, nothing, "exit 2, not 0; silent", "exit 2, not 0; silent"},
		{"reassign cancel " + plan("2,3"), topic, "exit 1, not 0; silent", notShared},
		{"elect preferred --all-topic-partitions", nothing, "prints", equal},
		{"elect preferred --all-topic-partitions", secondLeads, equal, equal},
		{"elect preferred --topic TOPIC --partition 0", secondLeads, equal, notShared},
		{"elect preferred --topic TOPIC --partition 0 --admin.config @client.id=script", secondLeads, "exit 2, not 0; silent; other effect", notShared},
		{"elect preferred --topic TOPIC --partition 0", topic, equal, notShared},
		{"elect preferred " + partitionsFile, secondLeads, equal, equal},
		{"elect preferred " + partitionsFile, topic, equal, equal},
		{"elect preferred --topic TOPIC", secondLeads, "exit 0, not 1; prints; other effect", notShared},
		{"elect preferred --topic TOPIC --partition 7", topic, equal, notShared},
		{`elect preferred --path-to-json-file @{"partitions":[]}`, secondLeads, "exit 2, not 0", "exit 2, not 0; silent"},
		{"elect unclean --topic TOPIC --partition 0", topic, equal, notShared},
		{"elect unclean --all-topic-partitions", nothing, "prints", notShared},

		// The topic is missing.
		{"topics describe --topic TOPIC", nothing, "silent", "silent"},
		{"topics describe --topic TOPIC --if-exists", nothing, equal, equal},
		{"topics describe --topic TOPIC --under-replicated-partitions", nothing, equal, equal},
		{"topics describe --topic TOPIC --under-replicated-partitions --if-exists", nothing, equal, equal},
		{"topics describe --topic TOPIC.*", nothing, "silent", "silent"},
		{"topics list --topic TOPIC", nothing, equal, equal},
		{"topics alter --topic TOPIC --partitions 2", nothing, equal, equal},
		{"topics alter --topic TOPIC --partitions 2 --if-exists", nothing, "exit 2, not 0", "exit 2, not 0"},
		{"topics delete --topic TOPIC", nothing, equal, equal},
		{"topics delete --topic TOPIC --if-exists", nothing, "prints", "prints"},
		{"topics delete --topic TOPIC.*", nothing, equal, equal},
		{"topics delete --topic TOPIC.* --if-exists", nothing, "prints", "exit 1, not 0; prints"},
		{"reassign generate " + topicsFile + " --broker-list 1,2", nothing, "silent", "exit 1, not 0; silent"},
		{"reassign execute " + plan("2,3"), nothing, "silent", "silent"},
		{"reassign verify " + plan("2,3"), nothing, equal, "exit 1, not 0"},
		{"reassign cancel " + plan("2,3"), nothing, "silent", notShared},
		{"elect preferred --topic TOPIC --partition 0", nothing, equal, notShared},
		{"elect preferred " + partitionsFile, nothing, equal, "exit 1, not 0; silent"},
		{"elect unclean --topic TOPIC --partition 0", nothing, equal, notShared},
	},
	sick: {
		{"topics describe --under-replicated-partitions", nothing, equal, equal},
		{"topics describe --under-min-isr-partitions", nothing, equal, notShared},
		{"topics describe --unavailable-partitions", nothing, equal, equal},
		{"topics describe --topic fine --under-replicated-partitions", nothing, equal, equal},
		{"topics describe --topic fine --under-min-isr-partitions", nothing, equal, notShared},
		{"topics describe --topic fine --unavailable-partitions", nothing, equal, equal},
		// The ISR keeps its last member, but we count a replica that is down.
		{"topics describe --topic solo --under-replicated-partitions", nothing, "prints", "prints"},
		{"topics describe --topic solo --under-min-isr-partitions", nothing, equal, notShared},
		{"topics describe --topic solo --unavailable-partitions", nothing, equal, equal},
		{"topics describe --topic strict --under-min-isr-partitions", nothing, equal, notShared},
		{"topics describe --topic orders --under-min-isr-partitions", nothing, equal, notShared},
		{"topics describe --topic fine --at-min-isr-partitions", nothing, equal, notShared},
		{"topics describe --topic solo --at-min-isr-partitions", nothing, equal, notShared},
		{"topics describe --topic strict --at-min-isr-partitions", nothing, equal, notShared},
		{"topics describe --topic strict --at-min-isr-partitions --under-min-isr-partitions", nothing, equal, notShared},
		{"topics describe --topic TOPIC --at-min-isr-partitions", firstIsDown, equal, notShared},
		{"topics describe --topic orders,fine --if-exists --under-replicated-partitions", nothing, "exit 1, not 0", "exit 1, not 0"},
		{"topics describe", nothing, equal, equal},
		{"topics list", nothing, equal, equal},
		{"topics create --topic TOPIC --partitions 1 --replication-factor 3", nothing, equal, equal},
		{"topics create --topic TOPIC --replica-assignment 3:1", nothing, equal, equal},
		{"topics alter --topic TOPIC --partitions 2", topic, "prints", equal},
		{"topics alter --topic TOPIC --partitions 2 --replica-assignment 1:2,3:1", topic, equal, "exit 0, not 1; other effect"},
		{"topics delete --topic TOPIC", topic, "prints", equal},
		{"reassign generate " + topicsFile + " --broker-list 2,3", topic, "silent", "silent"},
		{"reassign execute " + plan("2,3"), topic, equal, "silent"},
		{"reassign execute " + plan("1,2"), firstIsDown, equal, equal},
		// Like the controller, we let a replica stay on a broker that is down.
		{"reassign execute " + plan("3,2"), firstIsDown, "exit 0, not 1; other effect", "exit 0, not 1; other effect"},
		{"reassign list", stalled, equal, notShared},
		{"reassign verify " + plan("3,2"), stalled, "exit 5, not 0", "exit 5, not 0; other effect"},
		{"reassign execute " + plan("1,2"), stalled, "exit 4, not 1; silent", "exit 4, not 0; silent; other effect"},
		{"reassign execute " + plan("1,2") + " --additional", stalled, equal, notShared},
		{"reassign execute " + secondPlan, stalledByZnode, notShared, "exit 4, not 1; silent"},
		{"reassign execute " + secondPlan, stalledByBroker, notShared, equal},
		// We leave the throttles to "verify". The plan omits broker 3, for which Apache's tool would wait a minute.
		{"reassign cancel " + plan("1,2"), stalled, "other effect", notShared},
		{"reassign cancel " + plan("1,2") + " --preserve-throttles", stalled, "exit 2, not 0; silent; other effect", notShared},
		{"reassign cancel " + emptyPlan, stalled, "exit 2, not 0; silent; other effect", notShared},
		{"reassign cancel", stalled, "exit 2, not 1", notShared},
		{`reassign cancel --reassignment-json-file ""`, stalled, "exit 2, not 1; silent", notShared},
		{"elect preferred --topic TOPIC --partition 0", firstIsDown, equal, notShared},
		{"elect preferred " + partitionsFile, firstIsDown, equal, equal},
		{"elect preferred --all-topic-partitions", secondLeads, "exit 5, not 1", equal},
		{"elect unclean --topic solo --partition 0", nothing, equal, notShared},
		{"elect unclean --topic TOPIC --partition 0", leaderless, equal, notShared},
		{"elect unclean " + partitionsFile, leaderless, equal, notShared},
		{"elect unclean --all-topic-partitions", leaderless, "exit 5, not 1", notShared},
		{"topics delete --topic __consumer_offsets", nothing, notShared, "exit 4, not 1; silent"},
	},
	noBroker: {
		{"topics describe --under-replicated-partitions", nothing, "exit 3, not 1", equal},
		{"topics describe --under-min-isr-partitions", nothing, "exit 3, not 1", notShared},
		{"topics describe --unavailable-partitions", nothing, "exit 3, not 1", equal},
		{"topics describe --topic orders --if-exists", nothing, "exit 3, not 1; silent", equal},
		{"topics list", nothing, "exit 3, not 1; silent", equal},
		{"topics create --topic TOPIC --partitions 1 --replication-factor 1 --if-not-exists", nothing, "exit 3, not 1; silent", equal},
		{"topics alter --topic fine --partitions 2", nothing, "exit 3, not 1; silent", equal},
		{"topics delete --topic solo --if-exists", nothing, "exit 3, not 1; silent", equal},
		{"reassign list", nothing, "exit 3, not 1; silent", notShared},
		{"reassign generate " + topicsFile + " --broker-list 1,2", early, "exit 3, not 1; silent", "silent"},
		{"reassign verify " + plan("1,2"), early, "exit 3, not 1; silent", equal},
		{"reassign execute " + plan("2,1"), early, "exit 3, not 1; silent", "exit 0, not 1; other effect"},
		{"reassign cancel " + plan("2,1"), early, "exit 3, not 1; silent", notShared},
		{"elect preferred " + partitionsFile, early, "exit 3, not 1; silent", "other effect"},
		{"elect unclean --all-topic-partitions", nothing, "exit 3, not 1; silent", notShared},
	},
	noZooKeeper: {
		{"topics describe --under-replicated-partitions", nothing, notShared, "exit 3, not 1; prints"},
	},
}
