package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// startUp runs "make up" with Apache ZooKeeper in a process, on free ports. It returns the dashboard's address, and a
// function that runs scripts/cluster.sh.
func startUp(t *testing.T) (host string, cluster func(args ...string) string) {
	findBrowser(t)
	testenv.Require(t, testenv.Java)
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "ZKC_") || strings.HasPrefix(v, "PROTOCOL_VERSION=") })
	port := 0
	for _, service := range []string{"ZOOKEEPER", "CONTROLLER", "STANDBY", "BROKER1", "BROKER2", "BROKER3", "DASHBOARD"} {
		port = testenv.FreePort(t)
		env = append(env, fmt.Sprintf("ZKC_PORT_%s=%d", service, port))
	}
	env = append(env, "UP=java", fmt.Sprint("COMPOSE_PROJECT_NAME=zkcontroller-browser-", port), "ZKC_JARS="+testenv.JarsDir())
	command := func(name string, args ...string) string {
		t.Helper()
		ctx, cancel := context.WithTimeout(context.Background(), 4*patience) // it also runs in a cleanup
		defer cancel()
		cmd := testenv.Command(ctx, name, args...)
		cmd.Env = env
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", cmd, err, out)
		}
		return string(out)
	}
	t.Cleanup(func() { command("make", "down") })
	command("make", "up")
	return fmt.Sprint("127.0.0.1:", port), func(args ...string) string { return command("scripts/cluster.sh", args...) }
}

// transitionsAfter returns the kinds of transitions that "timeline show" lists after so many events, and the number
// of all events.
func transitionsAfter(t *testing.T, shown string, skipped int) (kinds []string, events int) {
	var timeline struct {
		Events []struct{ Transitions []struct{ From, To string } }
	}
	if err := json.Unmarshal([]byte(shown), &timeline); err != nil {
		t.Fatalf("%v in %s", err, shown)
	}
	for _, e := range timeline.Events[skipped:] {
		for _, s := range e.Transitions {
			kinds = append(kinds, s.From+" -> "+s.To)
		}
	}
	slices.Sort(kinds)
	return slices.Compact(kinds), len(timeline.Events)
}

func TestEachWatcherLightsOnApacheZooKeeper(t *testing.T) {
	host, cluster := startUp(t)
	p := open(t, host, "/")
	p.resize(laptopWidth, laptopHeight)
	_, events := transitionsAfter(t, cluster("timeline", "show", "-o", "json"), 0)
	for _, write := range []struct {
		path, last string // its last step
		command    []string
	}{
		{"/brokers/topics", "sends LeaderAndIsr", []string{"zkcli", "create", "/brokers/topics/orders", `{"version":1,"partitions":{"0":[1,2],"1":[2,1]}}`}},
		{"/admin/reassign_partitions", "deletes the announcement", []string{"zkcli", "create", "/admin/reassign_partitions", moveOrders}},
		{"/isr_change_notification", "deletes the announcement",
			[]string{"zkcli", "create", "-s", "/isr_change_notification/isr_change_", `{"version":1,"partitions":[{"topic":"orders","partition":1}]}`}},
		{"/brokers/ids", "sends LeaderAndIsr", []string{"zkcli", "delete", "/brokers/ids/2"}},
		{"/admin/delete_topics", "ReplicaDeletionSuccessful", []string{"zkcli", "create", "/admin/delete_topics/orders"}},
	} {
		cluster(write.command...)
		p.until(`document.querySelector("#replay-steps li")?.textContent.includes(%s)`, "The watcher on "+write.path+" fires")
		p.untilStep(write.last)
		var want []string
		want, events = transitionsAfter(t, cluster("timeline", "show", "-o", "json"), events)
		p.visit("/")
		p.until(`document.querySelector(".now .token") && !document.querySelector(".now :is(.log, .timer, .buttons)")`)
		if write.path != "/admin/delete_topics" { // which waits for broker 2, and the page says that first
			p.showsWholeDrawing()
		}
		p.screenshot(strings.ReplaceAll(write.path[1:], "/", "-"))

		walk := p.stepToEnd()
		var lit []string
		for _, step := range walk {
			lit = append(lit, slices.DeleteFunc(slices.Clone(step.Lit), func(part string) bool { return !strings.Contains(part, " -> ") })...)
		}
		slices.Sort(lit)
		if lit = slices.Compact(lit); !slices.Contains(walk[0].Lit, write.path+" watcher fired") || !slices.Equal(lit, want) {
			t.Errorf("%s lights %q at first, and then\n%q\nbut the timeline lists\n%q", write.path, walk[0].Lit, lit, want)
		}
		p.stepsBackAlike(walk)
		p.press(kb.Escape)
	}
}
