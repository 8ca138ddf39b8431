package manual

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// demoSection is the heading of the README's section that quotes the demo.
const demoSection = "Quick start"

// makeDemo leaves out the build, since the clone has the program already.
const makeDemo = "make -s -o build demo"

// newDemoClone returns a reader in a folder that has only what the demo needs.
func newDemoClone(t *testing.T, variables ...string) *Reader {
	t.Parallel()
	if _, err := exec.LookPath("make"); err != nil {
		t.Skip("make is not on the PATH")
	}
	testenv.DependOnProgram()
	dir := filepath.Join(t.TempDir(), "a clone")
	err := errors.Join(
		os.CopyFS(filepath.Join(dir, "examples", "demo"), os.DirFS(filepath.Join(testenv.Root(), "examples", "demo"))),
		os.WriteFile(filepath.Join(dir, "Makefile"), []byte(Read(t, "Makefile")), 0o644),
		os.Mkdir(filepath.Join(dir, "bin"), 0o755),
		os.Symlink(program, filepath.Join(dir, "bin", "zkcontroller")))
	if err != nil {
		t.Fatal(err)
	}
	env := append(os.Environ(), "MAKEFLAGS=", "PATH="+os.Getenv("PATH")+":/bin:/usr/bin")
	return &Reader{T: t, Dir: dir, Env: append(env, variables...)}
}

// runDemo checks the lines that the README quotes, and that each watcher has fired. It returns the last line.
func (r *Reader) runDemo(arguments string) string {
	r.Helper()
	began := time.Now()
	out, code := r.run(makeDemo + " " + arguments)
	if code != 0 {
		r.Fatalf("exit code %d:\n%s", code, out)
	}
	wants := []string{`TopicChange: ... NonExistentPartition -> NewPartition ... ZkPartitionReassignment: ...
		- Isr... [1,2,3] ... PartitionReassignmentIsrChange: ... leader 1 -> 3 ...
		broker 3 left ... OnlineReplica -> OfflineReplica ... broker 3 joined ...
		broker 2 announced 1 ISR change (the linger ended) ...
		TopicDeletion: ... delete /admin/delete_topics/orders
		All five watchers have fired. ... ` + startsDev.FindStringSubmatch(Read(r.T, "README.md"))[1]}
	for _, block := range codeBlock.FindAllStringSubmatch(Section(r.T, "README.md", demoSection), -1) {
		if block[1] == "demo" {
			wants = append(wants, block[2])
		}
	}
	if len(wants) == 1 {
		r.Error("the README quotes nothing of the demo")
	}
	for _, want := range wants {
		if !patternOf("...\n" + want + "\n...").MatchString(words(out)) {
			r.Errorf("the demo printed\n%s\nwhich lacks\n%s", out, want)
		}
	}
	r.checkReasonsAreExplained(out)
	r.checkAnnouncementsComeFirst(out)
	r.checkWaits(out, time.Since(began))
	lines := strings.Split(strings.TrimSpace(out), "\n")
	if len(lines) > 110 {
		r.Errorf("%d lines are more than a newcomer will read:\n%s", len(lines), out)
	}
	return lines[len(lines)-1]
}

// reason matches the word with which an event's line says why a leader or an ISR has changed.
var reason = regexp.MustCompile(`(?m)^ +orders-0: .* (\([a-z-]+\))$`)

// checkReasonsAreExplained checks that the demo's text, which is not indented, has each reason before an event does.
func (r *Reader) checkReasonsAreExplained(out string) {
	r.Helper()
	for _, match := range reason.FindAllStringSubmatchIndex(out, -1) {
		before, word := out[:match[0]], out[match[2]:match[3]]
		explained := regexp.MustCompile(`(?m)^\S.*` + regexp.QuoteMeta(word))
		if !explained.MatchString(before) {
			r.Errorf("the demo prints %s before it has explained it:\n%s", word, out)
		}
	}
}

// checkAnnouncementsComeFirst checks that the controller handles no announcement before a leader has made it.
// One event may handle both.
func (r *Reader) checkAnnouncementsComeFirst(out string) {
	r.Helper()
	announced, handled := 0, 0
	for line := range strings.Lines(out) {
		announced += strings.Count(line, "IsrAnnouncement:")
		handled += strings.Count(line, "delete /isr_change_notification/")
		if handled > announced {
			r.Errorf("the controller handles announcement %d before a leader has made it:\n%s", handled, out)
			return
		}
	}
	if handled != 2 {
		r.Errorf("the controller handles %d announcements, want 2:\n%s", handled, out)
	}
}

var leadersWait = regexp.MustCompile(`[Bb]roker \d waited (\d+\.\d)`)

// checkWaits checks that the demo says how long both leaders waited. The exact times depend on the machine's load.
func (r *Reader) checkWaits(out string, wholeDemo time.Duration) {
	r.Helper()
	waits := leadersWait.FindAllStringSubmatch(out, -1)
	if len(waits) != 2 {
		r.Errorf("the demo shows the waits of %d leaders, want 2:\n%s", len(waits), out)
	}
	for _, match := range waits {
		if wait, err := time.ParseDuration(match[1] + "s"); err != nil || wait == 0 || wait > wholeDemo {
			r.Errorf("%s seconds, in a demo of %v", match[0], wholeDemo)
		}
	}
}

// usersZooKeeper starts a server with a znode of another application. Its function describes all znodes.
func (r *Reader) usersZooKeeper() (address string, znodes func() string) {
	address = testenv.ZooKeeper(r.T).Addr()
	zk := "bin/zkcontroller zk --zookeeper " + address
	r.succeed(zk + " create -y /app data")
	return address, func() string {
		out, code := r.run(zk + " tree / && " + zk + " stat -o json /app")
		if code != 0 {
			r.Fatalf("exit code %d:\n%s", code, out)
		}
		return out
	}
}

func TestDemoIgnoresTheEnvironment(t *testing.T) {
	r := newDemoClone(t)
	address, znodes := r.usersZooKeeper()
	before, clean := znodes(), r.Env
	r.Env = append(r.Env, "ZOOKEEPER="+address, "ZKC_ZOOKEEPER="+address, "ZKC_CONFIG=missing.properties", "ZKC_INTER_BROKER_PROTOCOL_VERSION=3.9")
	r.runDemo("")
	if out, code := r.run("examples/demo/steps.sh"); code == 0 || !strings.Contains(out, "run make demo") {
		t.Errorf("without dev, the steps exit with %d:\n%s", code, out)
	}
	r.Env = clean
	if after := znodes(); after != before {
		t.Errorf("the user's ZooKeeper had\n%s\nand has\n%s", before, after)
	}
}

// CI repeats this with TEST_ZOOKEEPER=apache.
func TestDemoOnTheUsersZooKeeper(t *testing.T) {
	r := newDemoClone(t)
	address, znodes := r.usersZooKeeper()
	before := znodes()
	deletions := []string{r.runDemo("ZOOKEEPER=" + address), r.runDemo("ZOOKEEPER=" + address)}
	if znodes() == before {
		t.Error("the demo did not use the user's ZooKeeper")
	}
	for _, command := range deletions {
		r.succeed(command)
	}
	if after := znodes(); after != before {
		t.Errorf("the user's ZooKeeper had\n%s\nand has\n%s", before, after)
	}
}

func TestDemoRefusesBadAddresses(t *testing.T) {
	r := newDemoClone(t)
	address, znodes := r.usersZooKeeper()
	stopped := testenv.ZooKeeper(t, testenv.On(testenv.Embedded))
	stopped.Stop()
	before := znodes()
	for given, want := range map[string]string{
		address + "/app":      "without a path",
		"":                    "give ZOOKEEPER as HOST:PORT",
		address + "; echo me": "give ZOOKEEPER as HOST:PORT",
		stopped.Addr():        "cannot use the ZooKeeper at " + stopped.Addr(),
	} {
		out, code := r.run(makeDemo + " 'ZOOKEEPER=" + given + "'")
		if code == 0 || !strings.Contains(out, want) || strings.Contains(out, "zk delete") {
			t.Errorf("ZOOKEEPER=%s: exit code %d, want a failure with %q:\n%s", given, code, want, out)
		}
	}
	if after := znodes(); after != before {
		t.Errorf("the user's ZooKeeper had\n%s\nand has\n%s", before, after)
	}
}

func TestDemoNamesTheStepThatDidNotHappen(t *testing.T) {
	r := newDemoClone(t)
	// The program loses each write, and the polling takes no pause.
	for name, script := range map[string]string{"zkcontroller": `[ "$1" = zk ] || exec '` + program + `' "$@"`, "sleep": ":"} {
		path := filepath.Join(r.Dir, "bin", name)
		if err := errors.Join(os.RemoveAll(path), os.WriteFile(path, []byte("#!/bin/sh\n"+script+"\n"), 0o755)); err != nil {
			t.Fatal(err)
		}
	}
	out, code := r.run(makeDemo)
	want := `... step "1. /brokers/topics: ..." failed: the timeline still has no event with "NewPartition ...`
	if code == 0 || !patternOf(want).MatchString(words(out)) || strings.Contains(out, "== 2.") {
		t.Errorf("exit code %d:\n%s", code, out)
	}
}
