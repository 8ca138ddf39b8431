package cli

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// Wherever the author of a mistaken plan looks, the first step is to correct it, and that step is enough.
func TestOneRemedyForAMistakenPlan(t *testing.T) {
	t.Parallel()
	const (
		entry       = `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[2]`
		brokenJSON  = entry
		withLogDirs = entry + `,"log_dirs":["any"]}]}`
		corrected   = entry + `}]}`

		correctIt = `correct it with (set|"zk set")`
		doctorsDo = `Do this for [^:]*: (?i:` + correctIt + `)[^.]*\. If the request does not begin, run doctor again\.`
	)
	for _, tc := range []struct {
		name, mistake string
		source        string // a command, or "log"
		exit          int
		remedy        string // the pattern of the first step
	}{
		{"broken JSON", brokenJSON, "log", 0, `remedy="` + correctIt},
		{"broken JSON", brokenJSON, "timeline show", 0, `Remedy: ` + correctIt},
		{"broken JSON", brokenJSON, "status", 1, `is not JSON[^;(]*[;(] ?` + correctIt + `.*run doctor if`},
		{"broken JSON", brokenJSON, "doctor", 0, doctorsDo},
		{"broken JSON", brokenJSON, "doctor --probe", 0, doctorsDo},
		{"log_dirs", withLogDirs, "log", 0, `remedy="` + correctIt},
		{"log_dirs", withLogDirs, "timeline show", 0, `Remedy: ` + correctIt},
		{"log_dirs", withLogDirs, "status", 0, `unknown field "log_dirs".*; run doctor`},
		{"log_dirs", withLogDirs, "doctor", 1, doctorsDo},
		{"log_dirs", withLogDirs, "doctor --probe", 1, doctorsDo},
	} {
		t.Run(tc.name+"/"+tc.source, func(t *testing.T) {
			c := startDedicated(t, zktest.StartZooKeeper(t).Connect())
			printedBy(t, "zk", "create", "--yes", "--force", "--zookeeper", c.address, zkpaths.ReassignPartitions, tc.mistake)
			c.controller.AwaitMatch(`(remedy=.*no other request)`)

			advice, exit := c.read(tc.source)
			words := strings.Join(strings.Fields(advice), " ")
			if exit != tc.exit || !regexp.MustCompile(tc.remedy).MatchString(words) {
				t.Fatalf("exit code %d, want %d and %q:\n%s", exit, tc.exit, tc.remedy, advice)
			}
			if detour := regexp.MustCompile(`(?i)a new controller|zk delete /controller|ask the brokers|without --probe=false`).FindString(words); detour != "" {
				t.Fatalf("the advice has %q:\n%s", detour, advice)
			}

			// Only doctor prints a command, and only if it can work out the correction.
			correction := []string{"zk", "set", zkpaths.ReassignPartitions, corrected, "--zookeeper", c.address}
			if tc.mistake == withLogDirs && strings.HasPrefix(tc.source, "doctor") {
				printed := regexp.MustCompile(`(?m)^ +zkcontroller (zk set .*)`).FindStringSubmatch(advice)
				if printed == nil {
					t.Fatalf("no command in\n%s", advice)
				}
				correction = strings.Fields(strings.ReplaceAll(printed[1], "'", ""))
			}
			printedBy(t, append(correction, "--yes")...)
			c.controller.Await("the plan is carried out", func() bool {
				return !c.exists(zkpaths.ReassignPartitions) && strings.Contains(c.data(zkpaths.TopicPath("orders")), `"0":[2]`)
			})
			if epoch := c.data(zkpaths.ControllerEpoch); epoch != "1" {
				t.Errorf("the controller epoch is %s, so there was a failover", epoch)
			}
		})
	}
}

// dedicatedCluster is "run" with brokers 1 and 2, and the topic orders on broker 1.
type dedicatedCluster struct {
	t          *testing.T
	address    string // of ZooKeeper
	zk         *zk.Conn
	controller *testenv.Process
	admin      string
	listener   string
}

func startDedicated(t *testing.T, address string) *dedicatedCluster {
	conn, _, err := zk.Connect([]string{address}, time.Minute, zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	freeAddress := func() string { return fmt.Sprint("127.0.0.1:", testenv.FreePort(t)) }
	c := &dedicatedCluster{t: t, address: address, zk: conn, admin: freeAddress(), listener: freeAddress()}
	testenv.Start(t, "brokers", exec.Command(installed(t), "broker", "--zookeeper", c.address, "--ids", "1-2", "--profile", "3.9"))
	testenv.Eventually(t, "the brokers are registered", func() bool {
		return c.exists(zkpaths.BrokerPath(1)) && c.exists(zkpaths.BrokerPath(2))
	})
	c.controller = testenv.Start(t, "run", exec.Command(installed(t), "run", "--zookeeper", c.address, "--broker-id", "1000",
		"--listener", "PLAINTEXT://"+c.listener, "--admin", c.admin))
	c.controller.Await("the election", func() bool { return c.exists(zkpaths.Controller) })
	printedBy(t, "topics", "create", "--yes", "--zookeeper", c.address, "--topic", "orders", "--replica-assignment", "1")
	c.controller.Await("orders has a leader", func() bool { return c.exists(zkpaths.TopicPath("orders") + "/partitions/0/state") })
	if err := awaitMetadata(t.Context(), c.address); err != nil {
		t.Fatal(err)
	}
	return c
}

func (c *dedicatedCluster) exists(path string) bool {
	exists, _, err := c.zk.Exists(path)
	if err != nil {
		c.t.Fatal(err)
	}
	return exists
}

func (c *dedicatedCluster) data(path string) string {
	data, _, err := c.zk.Get(path)
	if err != nil {
		c.t.Fatal(err)
	}
	return string(data)
}

// read returns the controller's log, or the output and exit code of a command, once that mentions the plan.
func (c *dedicatedCluster) read(source string) (text string, exit int) {
	args := append(strings.Fields(source), "--zookeeper", c.address)
	switch args[0] {
	case "log":
		return c.controller.Output(), 0
	case "timeline":
		args = append(strings.Fields(source), "--admin", c.admin)
	case "doctor":
		args = append(args, "--confirm", "1ms")
	}
	c.controller.Await(source+" mentions the plan", func() bool {
		var out strings.Builder
		exit = cmdutil.ExitCode(run(c.t.Context(), args, &out))
		text = out.String()
		return strings.Contains(text, zkpaths.ReassignPartitions)
	})
	return text, exit
}
