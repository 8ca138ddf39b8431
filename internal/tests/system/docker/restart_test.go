package docker

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// running lists the services whose containers run.
func (p *project) running(t *testing.T) []string {
	t.Helper()
	return strings.Fields(p.containers(t, `{{.Label "com.docker.compose.service"}}`, "--filter", "status=running"))
}

// checkLateZooKeeper restarts all services, and ZooKeeper half a minute after the others. It still
// has their old sessions then. This leaves orders-0 on brokers 3 and 2.
func (p *project) checkLateZooKeeper(t *testing.T) {
	t.Helper()
	p.compose(t, "stop", "zookeeper")
	p.compose(t, append([]string{"restart", "--timeout", "1"}, published[1:]...)...)
	time.Sleep(30 * time.Second)
	p.compose(t, "start", "zookeeper")
	if running := p.running(t); !slices.Contains(running, "controller") || !slices.Contains(running, "standby") || !slices.Contains(running, "dashboard") {
		t.Fatalf("only %v have waited for ZooKeeper", running)
	}
	p.cluster(t, "zkcli", "create", "/admin/reassign_partitions", `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[3,2]}]}`)
	p.awaitReplicas(t, "[3,2]")
	p.awaitInSync(t, 1)
}

// awaitReplicas waits until orders-0 has these replicas, and no reassignment is left.
func (p *project) awaitReplicas(t *testing.T, replicas string) {
	t.Helper()
	testenv.Eventually(t, "orders-0 is on "+replicas, func() bool {
		topic, _ := program.Run(t, "zk", "get", "/brokers/topics/orders", "--zookeeper", p.addr("zookeeper"))
		requests, code := program.Run(t, "zk", "ls", "/admin", "--zookeeper", p.addr("zookeeper"))
		return strings.Contains(strings.Join(strings.Fields(topic), ""), `"partitions":{"0":`+replicas+"}") && code == 0 && !strings.Contains(requests, "reassign_partitions")
	})
}

// checkQuietHealthChecks wants a round of health checks that adds nothing to ZooKeeper's log or to its transactions.
func (p *project) checkQuietHealthChecks(t *testing.T) {
	t.Helper()
	inspect := append([]string{"inspect", "--format", "{{with .State.Health}}{{range .Log}}{{.Start}};{{end}}{{end}}"}, strings.Fields(p.containers(t, "{{.ID}}"))...)
	awaitRound := func() {
		before := strings.Split(p.must(t, "docker", inspect...), "\n")
		testenv.Eventually(t, "each health check runs", func() bool {
			now := strings.Split(p.must(t, "docker", inspect...), "\n")
			return !slices.ContainsFunc(now, func(checks string) bool { return checks != "" && slices.Contains(before, checks) })
		})
	}
	zxid := func() string {
		answer, err := testenv.FourLetterWord(p.addr("zookeeper"), "srvr")
		check(t, err)
		return regexp.MustCompile(`Zxid: \w+`).FindString(answer)
	}
	testenv.Eventually(t, "ZooKeeper is left alone", func() bool {
		zxidBefore, logBefore := zxid(), p.cluster(t, "logs", "zookeeper") // in this order, since srvr is logged
		awaitRound()
		return p.cluster(t, "logs", "zookeeper") == logBefore && zxid() == zxidBefore
	})
}
