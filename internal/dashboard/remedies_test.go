package dashboard_test

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/dashboard"
	"github.com/zkcontroller/zkcontroller/internal/inspect/mirror"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestUnresolvedCautionsBeforeItSaysToStartABroker(t *testing.T) {
	t.Parallel()
	d := startDev(t)
	advising := d.asRealCluster()
	d.fault("kill", 3)
	d.awaitMap("orders-0 1 [1 2]; orders-1 2 [2]")
	d.zk.Set(zkpaths.ReassignPartitions, []byte(`{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[1,3]}]}`))
	d.zk.Set(zkpaths.TopicPath("ship"), []byte(`{"version":1,"partitions":{"0":[11]}}`))
	for _, address := range []string{"/", "/timeline"} {
		items := map[string]string{}
		await(t, "the caution on "+address, func() bool {
			page := advising.page(address)
			if len(page.sections("unresolved")) == 0 {
				return false
			}
			for _, li := range page.one("#unresolved").all("li") {
				subject, _, _ := strings.Cut(li.text(), " ")
				items[subject] = li.text()
			}
			return items["creation"] != "" && strings.Contains(items["reassignment"], "do NOT start it yet")
		})
		if _, rest, _ := strings.Cut(items["reassignment"], "do NOT start it yet"); !strings.Contains(rest, "Remedy: start broker 3") {
			t.Errorf("%s has %q", address, items["reassignment"])
		}
		if strings.Contains(items["creation"], "do NOT") {
			t.Errorf("%s cautions about a broker without records: %q", address, items["creation"])
		}
	}
}

func TestUnresolvedCommandNamesItsCluster(t *testing.T) {
	t.Parallel()
	d := startDev(t)
	tree := mirror.New(mirror.Options{ZooKeeper: inMemory(d.z)})
	t.Cleanup(tree.Close)
	events := timeline.NewRing()
	events.Add(timeline.Event{Run: "r", Seq: 1, Epoch: 1, Problems: []problem.Problem{{Subject: zkpaths.Migration, Key: "left over", Outcome: problem.Ignored,
		Reason: "is left over", Remedy: "run zkcontroller zk delete /migration before any KRaft controller starts"}}})
	site := serve(t, dashboard.Options{Source: dashboard.Live(tree), Events: events, Connect: func() []string { return []string{"--zookeeper", "zk1:2181/a"} }})
	site.cluster() // unlike a page, this waits for the first reading
	if got := site.page("/").one("#unresolved").text(); !strings.Contains(got, "zk delete /migration --zookeeper zk1:2181/a before") {
		t.Errorf("got %q", got)
	}
}
