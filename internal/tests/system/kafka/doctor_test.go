package kafka

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// The remedies that depend on what the controller does work as printed when Kafka is the
// controller. No other broker is a candidate, so Kafka wins every election.
func TestDoctorsRemediesUnderKafka(t *testing.T) {
	requireOurs(t)
	testenv.Require(t, testenv.Kafka)
	p := &patient{t: t, zk: testenv.ZooKeeper(t).Addr()}
	kafka := startKafka(t, "3.9.1", p.zk, 100, map[string]string{"auto.leader.rebalance.enable": "false"})
	for id := 1; id <= 3; id++ {
		p.brokers = append(p.brokers, startBroker(t, p.zk, id, false, "inter.broker.protocol.version=3.9"))
	}
	awaitBrokers(t, p.zk, 1, 2, 3, 100)
	testenv.Eventually(t, "Kafka has started", func() bool { return strings.Contains(kafka.Output(), "] started (kafka.server.KafkaServer)") })
	client := kafkaClient(t, kafka.addr)
	for topic, replicas := range map[string][]int32{"stuck": {1}, "ignored": {1}, "ahead": {2, 1}, "unclean": {3, 2}, "lost": {3}, "doomed": {3, 100}, "plain": {3, 1}} {
		createOn(t.Context(), t, client, topic, nil, replicas)
	}
	awaitHealthy(t, p.zk, 7)
	p.wantHealthy()

	// A slow move is no fault. An entry that is added to its request is never read.
	const request, move = "/admin/reassign_partitions", `{"version":1,"partitions":[{"topic":"stuck","partition":0,"replicas":[3]}`
	p.fault(3, "pause")
	p.run("zk", "create", request, move+"]}")
	p.awaitNode("/brokers/topics/stuck", "reassigning")
	p.wantHealthy()
	p.run("zk", "set", request, move+`,{"topic":"ignored","partition":0,"replicas":[100]}]}`)
	p.cure("request-ignored", request)
	p.awaitState("ignored", "leader 100,")

	p.run("zk", "create", "/brokers/topics/nowhere", `{"version":2,"partitions":{"0":[9]}}`)
	p.awaitNode("/brokers/topics/nowhere", "topic_id") // Kafka has read it
	p.cure("no-leader-yet", "nowhere-0")
	p.awaitState("nowhere", `leader \d`)
	p.run("topics", "delete", "--topic", "nowhere")
	p.awaitNode("/brokers/topics/nowhere", "no such node")

	p.run("zk", "create", "/brokers/topics/overdue", `{"version":2,"partitions":{"0":[9]}}`)
	p.awaitNode("/brokers/topics/overdue", "topic_id")
	p.edit("/brokers/topics/overdue", `\[9\]`, "[1]")
	p.cure("election-overdue", "overdue-0")
	p.awaitState("overdue", "leader 1,")

	p.edit(firstState("ahead"), `"controller_epoch":\d+`, `"controller_epoch":50`)
	p.fault(2, "kill")
	p.awaitState("unclean", `ISR \[3\]`)
	p.awaitState("ahead", "leader 2,") // Kafka could not replace it
	p.cure("controller-epoch-behind", firstState("ahead"))
	p.awaitState("ahead", "leader 1,.* controller epoch 51")

	p.loseBroker3()
	p.cure("stuck-reassignment", request)
	p.awaitNode(request, "no such node")
	p.awaitNode("/brokers/topics/stuck", `(?s)"0": \[1\].*topic with 1 partition\n`)
	p.cure("offline-partition", "unclean-0")
	p.cure("offline-partition", "lost-0")
	p.cure("deletion-waits", "/admin/delete_topics/doomed")
	p.awaitNode("/brokers/topics/doomed", "no such node")
	for _, topic := range []string{"unclean", "lost", "ahead"} {
		roundTrip(t, topic, 5, 5, kafka.addr)
	}

	p.cure("broker-down", "broker 3")
	awaitHealthy(t, p.zk, 7)
	p.cure("leaders-unbalanced", "brokers")
	p.cureDamagedZnodes()
	p.wantHealthy()
	p.awaitNode("/controller", "the controller is 100")
}

// patient is a cluster that doctor examines.
type patient struct {
	t       *testing.T
	zk      string
	brokers []*ourBroker
	flags   []string // of doctor, which asks the brokers only if these say so
}

// cureDamagedZnodes damages the healthy cluster in three ways, and repairs each.
func (p *patient) cureDamagedZnodes() {
	p.edit(firstState("ahead"), `"isr":\[.*?\]`, `"isr":[1]`)
	p.flags = append(p.flags, "--probe") // only the leader can tell which field is wrong
	p.cure("leader-outside-isr", firstState("ahead"))
	p.flags = p.flags[:len(p.flags)-1]
	p.awaitState("ahead", `leader 2,.* ISR \[\d,\d\]`)

	p.run("zk", "delete", "/controller_epoch", "--force")
	p.cure("controller-epoch-missing", "/controller_epoch")

	p.run("zk", "create", "/brokers/topics/copy", p.run("zk", "get", "--raw", "/brokers/topics/ahead"))
	p.cure("duplicate-topic-id", "/brokers/topics/copy")
	p.awaitNode("/brokers/topics/copy", "no such node")
	p.awaitNode("/admin/delete_topics/copy", "no such node")
	roundTrip(p.t, "ahead", 5, 10, p.brokers[0].addr)
}

// loseBroker3 ends broker 3 while 2 is down, and then asks to delete one of its topics.
func (p *patient) loseBroker3() {
	p.fault(3, "kill")
	p.awaitState("unclean", "no leader")
	p.awaitState("lost", "no leader")
	p.fault(2, "start")
	p.awaitState("ahead", `ISR \[\d,\d\]`)
	p.run("zk", "create", "/admin/delete_topics/doomed")
}

func (p *patient) run(args ...string) string {
	p.t.Helper()
	return program.Must(p.t, append(args, "--zookeeper", p.zk)...)
}

func (p *patient) edit(path, pattern, replacement string) {
	p.t.Helper()
	p.run("zk", "set", path, regexp.MustCompile(pattern).ReplaceAllString(p.run("zk", "get", "--raw", path), replacement))
}

func (p *patient) fault(broker int, op string) {
	p.t.Helper()
	program.Must(p.t, "fault", op, strconv.Itoa(broker), "--admin", p.brokers[broker-1].admin)
}

func firstState(topic string) string { return "/brokers/topics/" + topic + "/partitions/0/state" }

func (p *patient) awaitState(topic, pattern string) {
	p.t.Helper()
	p.awaitNode(firstState(topic), pattern)
}

func (p *patient) awaitNode(path, pattern string) {
	p.t.Helper()
	testenv.Eventually(p.t, path+": "+pattern, func() bool {
		out, _ := program.Run(p.t, "zk", "get", path, "--zookeeper", p.zk)
		return regexp.MustCompile(pattern).MatchString(out)
	})
}

func (p *patient) wantHealthy() {
	p.t.Helper()
	// The probed brokers learn of a change after ZooKeeper has it.
	testenv.Eventually(p.t, "doctor finds nothing", func() bool {
		out, code := program.Run(p.t, "doctor", "--probe", "--fail-on", "warning", "--confirm", "0", "--zookeeper", p.zk)
		if code != 0 {
			p.t.Log(out)
		}
		return code == 0
	})
}

// find returns the finding, or nil, and reports whether there is a controller.
func (p *patient) find(name, about string) (*report.Finding, bool) {
	p.t.Helper()
	var h report.Header
	if err := json.Unmarshal([]byte(p.run(append([]string{"doctor", "--probe=false", "--confirm", "0", "--fail-on", "never", "-o", "json"}, p.flags...)...)), &h); err != nil {
		p.t.Fatal(err)
	}
	for _, f := range h.Findings {
		if f.Name == name && slices.Contains(f.All, about) {
			return &f, h.Controller != nil
		}
	}
	return nil, h.Controller != nil
}

// cure waits for a finding, runs its first remedy that has commands, and waits until it is gone.
func (p *patient) cure(name, about string) {
	p.t.Helper()
	p.follow(name, about)
	testenv.Eventually(p.t, name+" is gone", func() bool { f, elected := p.find(name, about); return elected && f == nil })
	// Kafka answers this from its event queue, so only after a failover is complete.
	testenv.Eventually(p.t, "the controller is idle", func() bool {
		_, code := program.Run(p.t, "reassign", "list", "--bootstrap-server", p.brokers[0].addr)
		return code == 0
	})
}

// follow waits for a finding, and runs the commands of its first remedy.
func (p *patient) follow(name, about string) {
	p.t.Helper()
	var f *report.Finding
	testenv.Eventually(p.t, name+" is found", func() (elected bool) { f, elected = p.find(name, about); return elected && f != nil })
	dir, ran := p.t.TempDir(), false
	for _, remedy := range f.Remedy {
		if ran && remedy.If != "" {
			break
		}
		if remedy.Course != nil && len(remedy.Actions) > 0 && remedy.Actions[0].Kind == report.Probe {
			continue
		}
		if remedy.Run != "" {
			p.t.Log(remedy.Run)
			if out, code := runInShell(p.t, dir, remedy.Run); code != 0 {
				p.t.Fatalf("exit code %d:\n%s", code, out)
			}
			ran = true
		}
	}
	if !ran {
		p.t.Fatalf("no command in %+v", f)
	}
}

// runInShell runs a script with the program in the PATH, and returns all output and the exit code.
func runInShell(t *testing.T, dir, script string) (string, int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", script)
	cmd.Dir, cmd.WaitDelay = dir, patience
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(program.Path)+string(os.PathListSeparator)+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}
