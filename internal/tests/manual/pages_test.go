package manual

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

var program string

func TestMain(m *testing.M) { os.Exit(testenv.RunWithProgram(m, &program)) }

// The tests of the demo and package system/docker run the sections that are left out here.
func TestReadme(t *testing.T) {
	const page = "README.md"
	leaveOut := strings.NewReplacer(Section(t, page, ReadmeWalk), "", Section(t, page, demoSection), "")
	dev := "```sh\n" + startsDev.FindString(Section(t, page, demoSection)) + "\n```\n"
	followWithDev(t, page, dev+leaveOut.Replace(Read(t, page)))
}

// CI repeats this with TEST_ZOOKEEPER=apache.
func TestReadmeOnTheUsersZooKeeper(t *testing.T) {
	t.Parallel()
	testenv.DependOnProgram()
	ownPorts := strings.NewReplacer("\\\n", "", "bin/", "", "127.0.0.1:2181", testenv.ZooKeeper(t).Addr(),
		"9090", fmt.Sprint(testenv.FreePort(t)), "9080", fmt.Sprint(testenv.FreePort(t)), "9081", fmt.Sprint(testenv.FreePort(t)))
	section := ownPorts.Replace(Section(t, ControllerGuide, OwnZooKeeperWalk))
	var commands []string
	for _, block := range codeBlock.FindAllStringSubmatch(section, -1) {
		commands = slices.AppendSeq(commands, strings.Lines(block[2]))
	}
	if len(commands) != 6 {
		t.Fatalf("want six commands:\n%s", section)
	}
	broker, run, createTopic, reassign, timeline, leaderTimeline := commands[0], commands[1], commands[2], commands[3], commands[4], commands[5]
	quotes := func(pattern string) []string {
		found := regexp.MustCompile(pattern).FindStringSubmatch(words(section))
		if found == nil {
			t.Fatalf("nothing matches %q in:\n%s", pattern, section)
		}
		return found
	}
	expected := quotes("expect their warning `(.+?)`")
	finished := quotes("you see `(.+?)` and then `(.+?)`")
	dashboard := quotes(`<http://(.+?)/>`)
	announced := quotes("It shows `(.+?)` when .+? and `(.+?)` once")
	overtaken := quotes("you see `(\\w+)` in place of")
	notified := quotes("controller's timeline has `(.+?)`")
	kill := quotes("To kill the new leader, run `(.+?)`")

	r := newReader(t)
	r.Dashboard = dashboard[1]
	// A person types slowly enough for the cluster to keep up; the test has to wait.
	brokers := testenv.Start(t, "broker", r.shell(context.Background(), "/bin/sh", "exec "+broker))
	brokers.AwaitMatch(`(level=warning msg="` + regexp.QuoteMeta(expected[1]) + `)`)
	controller := testenv.Start(t, "run", r.shell(context.Background(), "/bin/sh", "exec "+run))
	r.compare(timeline, "... took over ...")
	r.succeed(createTopic)
	r.compare(timeline, "... OnlinePartition ...")
	r.succeed(reassign)
	r.compare(timeline, "... "+finished[1]+" ... "+finished[2]+" ...")
	r.awaitSteps([]string{"The watcher on /admin/reassign_partitions fires ...", "... broker 3 is elected: ..."})
	announcement := "... " + announced[2] + ": broker 1 announced 1 ISR change ..."
	r.compare(leaderTimeline, announcement)
	confirmed := patternOf("... " + announced[1] + ": ... ISR [1,2] -> [1,2,3] " + announcement)
	unconfirmed := patternOf("... " + overtaken[1] + ": broker 1 proposed the ISR [1,2,3] for orders-0 instead of [1,2], " +
		"but a LeaderAndIsr came before the answer " + announcement)
	if got, _ := r.run(leaderTimeline); confirmed.MatchString(words(got)) == unconfirmed.MatchString(words(got)) {
		t.Errorf("want either %s or %s for broker 3 before the announcement:\n%s", announced[1], overtaken[1], got)
	}
	r.compare(timeline, "... "+notified[1]+": ...")
	r.wantNoWarning("run", controller.Output())
	r.succeed(kill[1])
	r.compare(timeline, "... orders-0: leader 3 -> 2, ...")

	brokers.Stop(testenv.Patience)
	brokers.AwaitMatch(`(level=warning msg="controlled shutdown failed)`)
	controller.AwaitMatch(`(level=warning msg="no broker is registered any more)`)
	controller.AwaitMatch(`(level=error msg="state change failed")`)
	controller.Stop(testenv.Patience)
	r.wantOneElection(controller.Output())
}

func TestFirstStepsWithDev(t *testing.T) {
	const page = "docs/dev.md"
	// The later sections start clusters of their own.
	firstSteps, _, _ := strings.Cut(Read(t, page), "\n## Run a test suite\n")
	followWithDev(t, page, firstSteps)
}

func TestMaxDelay(t *testing.T) { followWithDev(t, replication, Section(t, replication, maxDelayWalk)) }

const diagnosis = "docs/diagnose.md"

func TestIncidentOfTheGuide(t *testing.T) {
	_, incident, found := strings.Cut(Read(t, diagnosis), "\n## Try it\n")
	if !found {
		t.Fatal("the incident has no beginning")
	}
	// doctor waits a fifth of this time for the broker that hangs.
	followWithDev(t, diagnosis, strings.Replace(incident, "--timeout 5s", "--timeout 2s", 1))
}

func TestWatchedZnodes(t *testing.T) {
	followWithDev(t, znodes, strings.Replace(Read(t, znodes), Section(t, znodes, byHandWalk), "", 1))
}

const (
	replication = "docs/replication.md"
	// These sections start clusters of their own.
	maxDelayWalk       = "See the max delay"
	alterPartitionWalk = "The leader asks the controller"
)

func TestReplicationWithKcat(t *testing.T) {
	testenv.Require(t, testenv.Kcat)
	leaveOut := strings.NewReplacer(Section(t, replication, maxDelayWalk), "", Section(t, replication, alterPartitionWalk), "")
	dev := followWithDev(t, replication, leaveOut.Replace(Read(t, replication)))
	if dev.Printed("took over") {
		t.Error("the guide kills the controller's broker, but does not explain a failover")
	}
}

func TestAlterPartitionWithKcat(t *testing.T) {
	testenv.Require(t, testenv.Kcat)
	followWithDev(t, replication, Section(t, replication, alterPartitionWalk))
}

func TestLostDiskWithKcat(t *testing.T) {
	testenv.Require(t, testenv.Kcat)
	const page = "docs/lost-disks.md"
	followWithDev(t, page, Section(t, page, "See it happen"))
}

func newReader(t *testing.T) *Reader { return NewReader(t, program) }

// followWithDev follows a text whose first block starts dev.
func followWithDev(t *testing.T, page, text string) (dev *testenv.Process) {
	t.Parallel()
	testenv.DependOnProgram()
	r := newReader(t)
	text = r.StartDev(program, text)
	// The reader repeats doctor until it prints what the page has, so its own second check would only take time.
	r.Follow(page, strings.ReplaceAll(text, "$ zkcontroller doctor", "$ zkcontroller doctor --confirm 0"))
	return r.watched
}
