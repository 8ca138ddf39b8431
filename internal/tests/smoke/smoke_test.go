package smoke

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

var program string

func TestMain(m *testing.M) { os.Exit(testenv.RunWithProgram(m, &program)) }

var listedCommand = regexp.MustCompile(`(?m)^  ([a-z]+)  +[A-Z]`)

func TestEachCommandFamily(t *testing.T) {
	ran := map[string]bool{}
	newTerminal := func() *terminal { return &terminal{T: t, dir: t.TempDir(), ran: ran} }
	useTools(newTerminal())
	runServers(newTerminal())

	term := newTerminal()
	term.run("version", `go1\.`)
	term.run("config show", `replica\.lag\.time\.max\.ms`)
	term.run("completion bash", `complete .* zkcontroller`)
	for _, match := range listedCommand.FindAllStringSubmatch(term.run("--help", listedCommand.String()), -1) {
		if !ran[match[1]] {
			t.Errorf("the help lists %q, but this test does not run it", match[1])
		}
	}
}

// useTools works on a cluster of dev, and then reads the folder that it leaves.
func useTools(t *terminal) {
	// The controller's own rebalance could make the election before "elect" does.
	dev := t.start("dev --profile 3.9 --data-dir data --set auto.leader.rebalance.enable=false")
	dev.AwaitMatch("(Ready in)")
	t.env = []string{
		"ZKC_ZOOKEEPER=" + dev.AwaitMatch(`(?m)^ZooKeeper +(\S+)`),
		"ZKC_ADMIN=" + dev.AwaitMatch(`(?m)^Admin +(\S+)`),
	}
	const state = "zk get /brokers/topics/orders/partitions/0/state"
	t.run("topics create orders --replica-assignment 2:3", `orders +created`)
	t.await(state, `leader 2,`)
	t.await("status", `(?m)^controller +\d`)
	t.await("doctor", `(?m); ok$`)
	t.run("rehearse stop 2", `(?m)^safe`)

	t.run("fault kill 2", `broker 2 killed`)
	t.await(state, `leader 3,`)
	t.await("timeline explain orders-0", `orders-0 is led by 3`)
	t.run("fault start 2", `broker 2 started`)
	t.run("wait", `1 of 1 partitions? in sync`)
	t.run("elect preferred orders --yes", `orders-0`)
	t.await(state, `leader 2,`)

	plan := `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[1,3]}]}`
	if err := os.WriteFile(filepath.Join(t.dir, "plan.json"), []byte(plan), 0o644); err != nil {
		t.Fatal(err)
	}
	t.run("reassign execute plan.json --yes --wait", `orders-0`)
	t.await(state, `leader 1,`)
	t.run("kraft status", `no migration to KRaft has begun`)
	t.run("snapshot save cluster.jsonl", `cluster\.jsonl`)

	dashboard := t.start("dashboard --listen 127.0.0.1:0")
	t.get(dashboard.AwaitMatch(`(http://127\.0\.0\.1:\d+)`), `<title>.*zkcontroller`)
	dashboard.Stop(time.Minute)
	dev.Stop(time.Minute)
	t.run("recover scan data/broker-1", `"orders"`)
}

// runServers starts ZooKeeper, a broker and the controller as three processes.
func runServers(t *terminal) {
	address := t.freeAddress()
	zookeeper := t.start("zookeeper --listen " + address)
	t.env = []string{"ZKC_ZOOKEEPER=" + address}
	t.await("zk ls /", `zookeeper`)
	controller := t.start("run --broker-id 1000 --listener PLAINTEXT://" + t.freeAddress())
	broker := t.start("broker --ids 1 --port-base 0 --profile 3.9")
	t.await("zk ls /brokers/ids", `(?m)^1$`)
	t.await("status", `(?m)^controller +1000`)
	t.run("topics create orders", `orders`)
	t.run("wait", `1 of 1 partitions? in sync`)
	broker.Stop(time.Minute)
	controller.Stop(time.Minute)
	zookeeper.Stop(time.Minute)
}

// terminal runs command lines in one folder, and notes their families.
type terminal struct {
	*testing.T
	dir string
	env []string
	ran map[string]bool
}

func (t *terminal) command(line string) *exec.Cmd {
	args := strings.Fields(line)
	t.ran[args[0]] = true
	cmd := testenv.Command(t.Context(), program, args...)
	cmd.Dir = t.dir
	cmd.Env = append(os.Environ(), t.env...)
	return cmd
}

func (t *terminal) start(line string) *testenv.Process {
	t.Helper()
	return testenv.Start(t, line, t.command(line))
}

// try returns an error unless the command succeeds and its output matches the pattern.
func (t *terminal) try(line, pattern string) (string, error) {
	out, err := t.command(line).CombinedOutput()
	if err != nil || !regexp.MustCompile(pattern).Match(out) {
		return "", fmt.Errorf("%s: want output like %s, got error %v and:\n%s", line, pattern, err, out)
	}
	return string(out), nil
}

func (t *terminal) run(line, pattern string) string {
	t.Helper()
	out, err := t.try(line, pattern)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// await repeats a command that only reads until the cluster has reached a state.
func (t *terminal) await(line, pattern string) {
	t.Helper()
	var err error
	defer func() {
		if err != nil {
			t.Log(err)
		}
	}()
	testenv.Eventually(t, line, func() bool {
		_, err = t.try(line, pattern)
		return err == nil
	})
}

func (t *terminal) get(url, pattern string) {
	t.Helper()
	response, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	if err != nil || !regexp.MustCompile(pattern).Match(page) {
		t.Fatalf("%s: want a page like %s, got error %v and:\n%s", url, pattern, err, page)
	}
}

func (t *terminal) freeAddress() string {
	t.Helper()
	return fmt.Sprint("127.0.0.1:", testenv.FreePort(t))
}
