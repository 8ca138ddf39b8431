package troubles

import (
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// importEvents returns an event log made from ZooKeeper's transaction logs.
func (c *cluster) importEvents() string {
	events := filepath.Join(c.TempDir(), "events.jsonl")
	program.Must(c.T, "timeline", "import", c.zk.DataDir(), events)
	return events
}

// explainAfterFailover has a new controller try the replica of solo that is in a failed log directory.
// The timeline must blame the directory, and not a shutdown that nobody asked for.
func (c *cluster) explainAfterFailover() {
	var partition, state string
	for _, n := range []string{"0", "1"} {
		if path := "/brokers/topics/solo/partitions/" + n + "/state"; strings.Contains(c.get(path), `"leader":-1`) {
			partition, state = "solo-"+n, path
		}
	}
	before := c.get(state)
	c.run("zk", "delete", "/controller")
	testenv.Eventually(c, "the new controller has tried "+partition, func() bool {
		now := c.get(state)
		return now != before && strings.Contains(now, `"leader":-1`)
	})
	out := program.Must(c.T, "timeline", "explain", partition, c.importEvents())
	if !regexp.MustCompile(`failed\s+log\s+directory`).MatchString(out) || strings.Contains(out, "shutdown") {
		c.Errorf("the failed log directory is not the cause:\n%s", out)
	}
}

// openDashboard starts a dashboard. The result waits until its findings have one of that name.
func (c *cluster) openDashboard() (await func(finding string)) {
	dashboard := program.Start(c.T, "dashboard", "dashboard", "--zookeeper", c.zk.Addr())
	url := dashboard.AwaitMatch(`Dashboard (http\S+)`) + "api/v1/cluster"
	shows := func(text string) bool {
		resp, err := http.Get(url)
		c.must(err)
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		c.must(err)
		return resp.StatusCode == http.StatusOK && strings.Contains(string(body), text)
	}
	testenv.Eventually(c, "the dashboard has read the cluster", func() bool { return shows(`"brokers"`) })
	return func(finding string) {
		testenv.Eventually(c, "the dashboard shows "+finding, func() bool { return shows(`"` + finding + `"`) })
		dashboard.Kill()
	}
}
