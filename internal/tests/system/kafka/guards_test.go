package kafka

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// Kafka's controller would delete the only good copy of uno-0, so the commands must refuse. Their
// advice keeps every record, and leaves no throttle on a real broker.
func TestCommandsKeepTheLastCopyUnderKafka(t *testing.T) {
	requireOurs(t)
	testenv.Require(t, testenv.Kafka)
	p := &patient{t: t, zk: testenv.ZooKeeper(t).Addr()}
	kafka := startKafka(t, "3.9.1", p.zk, 100, nil)
	for id := 1; id <= 3; id++ {
		p.brokers = append(p.brokers, startBroker(t, p.zk, id, false, "inter.broker.protocol.version=3.9"))
	}
	awaitBrokers(t, p.zk, 1, 2, 3, 100)
	routes := [][]string{{"--zookeeper", p.zk}, {"--bootstrap-server", kafka.addr}}
	want := func(route []string, code int, text string, args ...string) {
		t.Helper()
		if out, got := program.Run(t, append(args, route...)...); got != code || !strings.Contains(out, text) {
			t.Fatalf("%v %v: exit code %d, want %d and %q:\n%s", args, route, got, code, text, out)
		}
	}
	execute := func(replicas string, flags ...string) []string {
		file := filepath.Join(t.TempDir(), "plan.json")
		if err := os.WriteFile(file, []byte(`{"version":1,"partitions":[{"topic":"uno","partition":0,"replicas":[`+replicas+`]}]}`), 0o600); err != nil {
			t.Fatal(err)
		}
		return append([]string{"reassign", "execute", "--additional", "--reassignment-json-file", file}, flags...)
	}
	want(routes[1], 0, "in sync", "wait", "--broker", "100", "--timeout", "2m")
	createOn(t.Context(), t, kafkaClient(t, kafka.addr), "uno", nil, []int32{1})
	roundTrip(t, "uno", 200, 200, kafka.addr)

	p.fault(3, "pause")
	want(routes[1], 0, "started", execute("1,2,3")...)
	p.awaitState("uno", `ISR \[1,2\]`)
	p.fault(1, "kill")
	p.awaitState("uno", "leader 2,")
	for _, route := range routes {
		want(route, 4, "keeps broker 2", "reassign", "cancel", "--all")
		want(route, 4, "keeps broker 2", execute("1")...)
		want(route, 4, "keeps broker 2", execute("3,100")...)
	}
	want(routes[1], 0, "complete", execute("100,2", "--throttle", "1000000", "--wait")...)
	roundTrip(t, "uno", 10, 210, kafka.addr)
	if out := p.run("zk", "get", "/config/brokers/100"); strings.Contains(out, "throttled") {
		t.Errorf("a rate is left: %s", out)
	}

	// Kafka's session outlives its process by nine seconds.
	kafka.Kill()
	want(routes[0], 3, "broker 100", "wait", "--broker", "100", "--timeout", "3s")
}
