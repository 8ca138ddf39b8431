package routes

import (
	"context"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/base/testhook"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

var program string

func TestMain(m *testing.M) { os.Exit(testenv.RunWithProgram(m, &program)) }

// cluster is "dev" with the brokers 1 to 4.
type cluster struct {
	*testing.T
	zooKeeper, brokers, admin string
	dataDir                   string // "" if the brokers have no disks
}

// startCluster makes sessions outlast the test, so that a broker that has crashed stays registered.
// With freeBytes above 0, the brokers have disks, and report that much room on each.
func startCluster(t *testing.T, freeBytes int) *cluster {
	cmd := exec.Command(program, "dev", "--profile", "3.9", "--brokers", "4",
		"--set", "zookeeper.session.timeout.ms=600000", "--set", "auto.leader.rebalance.enable=false")
	var dataDir string
	if freeBytes > 0 {
		dataDir = t.TempDir()
		cmd.Args = append(cmd.Args, "--data-dir", dataDir)
		cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%d %d", testhook.DiskSpaceVariable, 2*freeBytes, freeBytes))
	}
	dev := testenv.Start(t, "dev", cmd)
	dev.AwaitMatch(`(Ready) in`)
	address := func(label string) string { return dev.AwaitMatch(`(?m)^` + label + ` +(\S+)`) }
	return &cluster{T: t, zooKeeper: address("ZooKeeper"), brokers: address("Brokers"), admin: address("Admin"), dataDir: dataDir}
}

func (c *cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

// try runs a command of the program, and returns all that it prints and its exit code.
func (c *cluster) try(line, stdin string) (string, int) {
	c.Helper()
	ctx, cancel := context.WithTimeout(c.Context(), testenv.Patience)
	defer cancel()
	cmd := testenv.Command(ctx, program, strings.Fields(line)...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		c.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// run is try for a command that must succeed.
func (c *cluster) run(line, stdin string) string {
	c.Helper()
	out, code := c.try(line, stdin)
	if code != 0 {
		c.Fatalf("%.200s: exit code %d\n%.2000s", line, code, out)
	}
	return out
}

func (c *cluster) byZnode(line, stdin string) string {
	c.Helper()
	return c.run(line+" --zookeeper "+c.zooKeeper, stdin)
}

func (c *cluster) fault(op string, broker int) {
	c.Helper()
	c.run(fmt.Sprintf("fault %s %d --admin %s", op, broker, c.admin), "")
}

// create returns once all brokers know the topic.
func (c *cluster) create(args string) {
	c.Helper()
	c.run("topics create "+args+" --bootstrap-server "+c.brokers, "")
	c.run("wait --bootstrap-server "+c.brokers, "")
}

func (c *cluster) get(path string) string { return c.byZnode("zk get --raw "+path, "") }

func (c *cluster) awaitState(topic, pattern string) {
	c.Helper()
	testenv.Eventually(c, topic+" has "+pattern, func() bool {
		return regexp.MustCompile(pattern).MatchString(c.get("/brokers/topics/" + topic + "/partitions/0/state"))
	})
}

// version returns that of a znode, and false if there is none.
func (c *cluster) version(path string) (int, bool) {
	out, code := c.try("zk get -o json "+path+" --zookeeper "+c.zooKeeper, "")
	if code != 0 {
		return 0, false
	}
	var node struct{ Stat struct{ Version int } }
	c.must(json.Unmarshal([]byte(out), &node))
	return node.Stat.Version, true
}

// requests returns the znodes in which a change of a topic would show.
func (c *cluster) requests(topic string) string {
	all := c.byZnode("zk ls /admin", "") + c.byZnode("zk ls /admin/delete_topics", "")
	for _, parent := range []string{"/brokers/topics", "/config/topics"} {
		if slices.Contains(strings.Fields(c.byZnode("zk ls "+parent, "")), topic) {
			all += c.get(parent + "/" + topic)
		}
	}
	return all
}

func (c *cluster) produce(topic string, bytes int) {
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(c.brokers, ",")...), kgo.DisableIdempotentWrite(),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	c.must(err)
	defer client.Close()
	const size = 100_000
	for range bytes / size {
		c.must(client.ProduceSync(c.Context(), &kgo.Record{Topic: topic, Value: make([]byte, size)}).FirstErr())
	}
}

// confirm submits a form of the dashboard's Actions, and returns the page and whether the action was done.
func (c *cluster) confirm(action string, form url.Values) (string, bool) {
	c.Helper()
	origin := "http://" + c.admin
	page := func(req *http.Request, err error) (string, bool) {
		c.must(err)
		req.Header.Set("Origin", origin)
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		resp, err := http.DefaultClient.Do(req)
		c.must(err)
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		c.must(err)
		return html.UnescapeString(string(body)), resp.StatusCode == http.StatusOK
	}
	stories, _ := page(http.NewRequestWithContext(c.Context(), http.MethodGet, origin+"/stories", nil))
	token := regexp.MustCompile(`name="token" value="([^"]+)"`).FindStringSubmatch(stories)
	if token == nil {
		c.Fatal("/stories has no token")
	}
	form.Set("token", token[1])
	form.Set("confirm", "yes")
	return page(http.NewRequestWithContext(c.Context(), http.MethodPost, origin+"/actions/"+action, strings.NewReader(form.Encode())))
}
