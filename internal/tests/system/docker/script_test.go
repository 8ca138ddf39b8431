package docker

import (
	"html"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// checkEveryWayToStart ends brokers as a fault and as a service, and starts each in the other way.
func (p *project) checkEveryWayToStart(t *testing.T) {
	t.Helper()
	p.cluster(t, "fault", "kill", "1")
	p.cluster(t, "stop", "broker3")
	status := p.cluster(t, "fault", "status")
	for _, want := range []string{"broker1: fault: broker 1 killed", "broker2: no fault", "broker3: not running"} {
		contains(t, "the output of fault status", status, want)
	}
	p.cluster(t, "start", "broker1")
	p.cluster(t, "fault", "start", "3")
	contains(t, "the registered brokers", p.cluster(t, "zk", "ls", "/brokers/ids"), "1\n2\n3\n")

	p.cluster(t, "fault", "pause", "1")
	p.cluster(t, "stop", "broker3")
	p.cluster(t, "fault", "heal")
	if status := p.cluster(t, "fault", "status"); strings.Count(status, "no fault is in force") != 3 {
		t.Errorf("after heal:\n%s", status)
	}
	if out, code := p.run(t, "scripts/cluster.sh", "fault", "move-leader", "1"); code != 2 || !strings.Contains(out, "cluster elect preferred") {
		t.Errorf("move-leader: exit code %d\n%s", code, out)
	}
	p.awaitInSync(t, 1)
}

// checkHostAddresses gives a command that runs in a container the addresses of the manual.
func (p *project) checkHostAddresses(t *testing.T) {
	t.Helper()
	contains(t, "the topics", p.cluster(t, "topics", "list", "--bootstrap-server", p.addr("broker1")+","+p.addr("broker2")), "orders")
	contains(t, "the topics", p.cluster(t, "zk", "ls", "/topics", "--zookeeper="+strings.Replace(p.addr("zookeeper"), "127.0.0.1", "localhost", 1)+"/brokers"), "orders")
}

// checkDashboardCommands pastes what the dashboard suggests while broker 1 is down. The dashboard runs in another folder.
func (p *project) checkDashboardCommands(t *testing.T) {
	t.Helper()
	rehearse := regexp.MustCompile(`<pre class="command">zkcontroller (rehearse .*?)( --zookeeper .*?)</pre>`)
	var suggested []string
	testenv.Eventually(t, "the dashboard suggests a command", func() bool {
		resp, err := http.Get("http://" + p.addr("dashboard") + "/?findings=all")
		check(t, err)
		defer resp.Body.Close()
		page, err := io.ReadAll(resp.Body)
		check(t, err)
		suggested = rehearse.FindStringSubmatch(string(page))
		return suggested != nil
	})
	command, flags := suggested[1], html.UnescapeString(suggested[2])
	contains(t, "the rehearsal", p.must(t, "sh", "-c", "scripts/cluster.sh "+command+flags), "orders-0")
	// The remedy after an unclean election has this command, with the same flags.
	contains(t, "the explanation", p.must(t, "sh", "-c", "scripts/cluster.sh timeline explain orders-0"+flags), "orders-0 is led by 2")
}

// checkRemedy kills broker 3, which shares orders-0 with broker 2, and pastes the commands for a broker that is gone for good. They write files.
func (p *project) checkRemedy(t *testing.T) {
	t.Helper()
	p.cluster(t, "fault", "kill", "3")
	var report string
	testenv.Eventually(t, "doctor finds the broker down", func() bool {
		report, _ = p.run(t, "scripts/cluster.sh", "doctor", "--all")
		return strings.Contains(report, "1. broker-down  broker 3")
	})
	for _, line := range regexp.MustCompile(`(?m)^ +zkcontroller (.*)`).FindAllStringSubmatch(report, -1) {
		if strings.HasPrefix(line[1], "doctor ") { // broker 2 has just started, so doctor first offers to ask it for its log
			continue
		}
		p.must(t, "sh", "-c", "scripts/cluster.sh "+line[1])
	}
	p.awaitReplicas(t, "[1,2]")
}
