package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// commandLines are run in order against a cluster with the topic orders on brokers 2, 1 and 3, of which 3 is down.
// None changes it. Nothing listens on $CLOSED, $TEXT is a file with a line of text, and $NEW does not exist.
var commandLines = []string{
	// They succeed.
	"topics describe orders --zookeeper $ZK",
	"topics delete --topic missing --if-exists --zookeeper $ZK",
	"topics alter orders --set retention.ms=1 --dry-run --zookeeper $ZK",
	"elect preferred orders-0 --zookeeper $ZK",
	"elect preferred --topic orders --partition 0 --bootstrap-server $BROKER",
	"reassign list --bootstrap-server $BROKER",
	"doctor --snapshot $SNAPSHOT --fail-on info",
	"zk ls / --zookeeper $ZK",
	"zk create /new --dry-run --zookeeper $ZK",
	"zk watch /controller --for 1ms --zookeeper $ZK",
	"fault status 3 --admin $ADMIN",
	"wait --broker 1 --zookeeper $ZK",
	"snapshot save $SAVED --zookeeper $ZK",
	"snapshot diff $SAVED $SAVED",
	"rehearse delete orders --snapshot $SNAPSHOT",
	"timeline replay $LOG --until 3",

	// They fail, or find a problem.
	"status --zookeeper $ZK",
	"status --bootstrap-server $BROKER",
	"doctor --snapshot $SAVED",
	"snapshot diff $SNAPSHOT $SAVED",
	"topics create --topic orders --bootstrap-server $BROKER",
	"topics create --topic new --partitions 0 --zookeeper $ZK",
	"topics create --topic new --config retention.ms=7d --zookeeper $ZK",
	"topics alter --topic missing --partitions 2 --zookeeper $ZK",
	"elect preferred --topic missing --partition 0 --zookeeper $ZK",
	"reassign execute --reassignment-json-file testdata/plan.json --zookeeper $ZK",
	"fault pause 3 --admin $ADMIN",
	"zookeeper --listen $ZK",

	// Their input is invalid.
	"topics list -o unknown --zookeeper $ZK",
	"topics create --topic a/b --zookeeper $ZK",
	"elect preferred --zookeeper $ZK",
	"elect preferred --all-topic-partitions --partition 0 --zookeeper $ZK",
	"reassign execute --reassignment-json-file $TEXT --zookeeper $ZK",
	"zk ls relative --zookeeper $ZK",
	"fault unknown 1 --admin $ADMIN",
	"fault slow 1 --admin $ADMIN",
	"doctor --snapshot $NEW",
	"rehearse stop 9 --snapshot $SNAPSHOT",
	"timeline replay $TEXT",
	"config show --config $NEW",
	"dev --topic orders:1:9 -- true",
	"dev --fixture -- true",
	"recover scan $NEW",
	"recover build $TEXT --save $NEW",

	// They get no answer in time.
	"zk ls / --timeout 100ms --zookeeper $CLOSED",
	"doctor --timeout 100ms --zookeeper $CLOSED",
	"snapshot save $NEW --timeout 100ms --zookeeper $CLOSED",
	"wait --timeout 100ms --zookeeper $ZK",
	"fault kill 1 --admin $CLOSED",

	// A safety check stops them.
	"snapshot save $TEXT --zookeeper $ZK",
	"zk create /brokers --zookeeper $ZK",
	"zk set /controller_epoch 0 --zookeeper $ZK",
	"zk delete /brokers/ids/1 --zookeeper $ZK",
	"recover build $TEXT --save $TEXT",
}

// TestExitCodes checks the exit codes of docs/tools.md.
func TestExitCodes(t *testing.T) {
	t.Parallel()
	f, dir := startFixture(t, "--topic orders:1:3"), t.TempDir()
	awaitOutput(t, "fault kill 3 --admin "+f.ready.Admin, "")
	broker, _, _ := strings.Cut(f.ready.BootstrapServers, ",")
	values := map[string]string{"ZK": f.ready.ZooKeeper, "BROKER": broker, "ADMIN": f.ready.Admin, "CLOSED": freeAddress(t),
		"SNAPSHOT": sampleSnapshot, "LOG": sampleLog, "TEXT": filepath.Join(dir, "text"), "NEW": filepath.Join(dir, "new"),
		"SAVED": filepath.Join(dir, "saved")}
	must(t, os.WriteFile(values["TEXT"], []byte("some text\n"), 0o644))
	var facts []string
	for _, line := range commandLines {
		_, code := run(t, os.Expand(line, func(name string) string { return values[name] }))
		facts = append(facts, fmt.Sprintf("%s: exit %d", line, code))
	}
	checkFacts(t, "exit-codes", facts)
}
