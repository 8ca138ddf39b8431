package cli

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// waitsFor runs line until its progress has the text, then calls repair, and expects success.
func (c *toolCluster) waitsFor(line, text string, repair func()) (stdout string) {
	c.t.Helper()
	notes := &awaitedLog{text: text, seen: sync.OnceFunc(repair)}
	stdout, stderr, code := c.callWith(notes, line+" --timeout 2m")
	if code != 0 || !strings.Contains(stderr, text) {
		c.t.Fatalf("%s: exit code %d, want 0 after %q:\n%s%s", line, code, text, stdout, stderr)
	}
	return stdout
}

func TestWait(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, c *toolCluster) {
		c.want("wait", 0, "^2 of 2 partitions in sync$")
		c.want("wait --broker 3 -o json", 0, `"done": true,\s+"broker": 3,\s+"partitions": 0`)
		c.want("wait --broker 9 --timeout 1ms -o json", 3, `(?s)"done": false.*gave up after 1ms.*run "doctor"`)
		for _, flag := range []string{"--broker -1", "--timeout 0", "--session-timeout -1s"} {
			c.want("wait "+flag, 2, "leave it out")
		}

		// After a crash the broker is still registered and in its ISRs.
		for _, line := range []string{"wait --broker 2", "wait"} {
			c.fault("crash", 2)
			out := c.waitsFor(line, "broker 2 is registered but does not answer", func() {
				c.ExpireBroker(2)
				c.fault("restart", 2)
			})
			if p, _ := c.Partition("pay", 1); len(p.ISR) != 2 || !strings.Contains(out, "2 of 2 partitions in sync") {
				t.Errorf("%s ended with the ISR %v: %s", line, p.ISR, out)
			}
		}
	})
}

func runWait(ctx context.Context, output io.Writer, flags ...string) error {
	root := rootCommand()
	root.SetArgs(append([]string{"wait"}, flags...))
	root.SetOut(output)
	root.SetErr(output)
	return root.ExecuteContext(ctx)
}

func TestWaitSurvivesTheLossOfItsConnection(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--zookeeper")
	bootstrap := c.Bootstrap()[1]
	c.fault("kill", 2)
	others := c.ZooKeeper.Sessions()
	c.waitsFor("wait --broker 2", "not registered", func() {
		for _, s := range c.ZooKeeper.Sessions() {
			if !slices.ContainsFunc(others, func(o zktest.Session) bool { return o.ID == s.ID }) {
				c.ZooKeeper.Expire(s.ID)
			}
		}
		c.fault("restart", 2)
	})

	c.fault("kill", 2)
	notes := &awaitedLog{text: "trying again", seen: sync.OnceFunc(func() { c.fault("restart", 2) })}
	if err := runWait(t.Context(), notes, "--broker", "2", "--timeout", "3m", "--bootstrap-server", bootstrap); err != nil || !strings.Contains(notes.String(), notes.text) {
		t.Errorf("%v:\n%s", err, notes)
	}
}

func TestWaitRefusesZnodesUnderKRaft(t *testing.T) {
	b := treetest.Large(3, 3)
	b.Set(zkpaths.Controller, []byte(`{"version":2,"brokerid":3000,"timestamp":"1","kraftControllerEpoch":1}`))
	err := runWait(t.Context(), io.Discard, "--session-timeout", "1ms", "--zookeeper", treetest.Serve(t, b.Tree))
	if cmdutil.ExitCode(err) != 4 || !strings.Contains(err.Error(), "give --bootstrap-server") {
		t.Error(err)
	}
}

func TestWaitOnZnodes(t *testing.T) {
	t.Parallel()
	for want, damage := range map[string]func(*treetest.Builder){
		"there is no controller": func(b *treetest.Builder) { b.Delete(zkpaths.Controller) },
		"not in sync: t-0": func(b *treetest.Builder) { // the controller has not begun yet
			b.Set(zkpaths.ReassignPartitions, []byte(`{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[3]}]}`))
		},
		"cannot tell whether topic t": func(b *treetest.Builder) { b.Set(zkpaths.TopicPath("t"), []byte("{")) },
		"cannot tell whether t-0": func(b *treetest.Builder) {
			b.Set(zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: "t"}), []byte("{"))
		},
		"cannot tell whether the replicas": func(b *treetest.Builder) { b.Set(zkpaths.BrokerPath(2), []byte("{")) },
	} {
		b := treetest.Large(3, 0)
		b.Topic("t", treetest.IDs{1, 2})
		damage(b)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		notes := &awaitedLog{text: want, seen: cancel}
		err := runWait(ctx, notes, "--session-timeout", "1ms", "--zookeeper", treetest.Serve(t, b.Tree))
		cancel()
		if cmdutil.ExitCode(err) != 1 || !strings.Contains(fmt.Sprint(notes, err), want) {
			t.Errorf("want %q, got %v:\n%s", want, err, notes)
		}
	}
}

// The loop of docs/tools.md runs as it is printed. Its restart-broker returns while the broker is
// still down, and the broker starts only when "wait" has noticed that.
func TestRollingRestartOfTheManual(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/tools.md")
	if err != nil {
		t.Fatal(err)
	}
	loop := regexp.MustCompile("(?s)```sh\n([^`]*restart-broker[^`]*)```").FindSubmatch(page)
	if loop == nil {
		t.Fatal("the page has no loop")
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "restart-broker"), []byte("#!/bin/sh\necho \"restart $1\"\nread stopped\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	c := startToolCluster(t, "--zookeeper")
	c.want("topics create --topic all --replica-assignment 1:2:3,2:3:1,3:1:2", 0, "")
	run := func() (restarted []kafka.BrokerID, output string, _ error) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		shell := testenv.Command(ctx, "/bin/sh", "-c", "exec 2>&1\n"+string(loop[1]))
		shell.Dir, shell.Env = dir, append(os.Environ(), "ZKC_ZOOKEEPER="+c.ZooKeeper.Connect(), "GORACE=atexit_sleep_ms=0")
		in, _ := shell.StdinPipe() // they fail only after Start
		out, _ := shell.StdoutPipe()
		if err := shell.Start(); err != nil {
			t.Fatal(err)
		}
		down := kafka.NoLeader
		for lines := bufio.NewScanner(out); lines.Scan(); {
			output += lines.Text() + "\n"
			if number, ok := strings.CutPrefix(lines.Text(), "restart "); ok {
				if p, _ := c.Partition("all", 0); len(p.ISR) != 3 {
					t.Errorf("broker %s is stopped while the ISR is %v", number, p.ISR)
				}
				id, _ := strconv.Atoi(number)
				down = kafka.BrokerID(id)
				c.fault("kill", down)
				fmt.Fprintln(in)
			} else if down >= 0 && strings.Contains(lines.Text(), "registered") {
				c.fault("restart", down)
				restarted, down = append(restarted, down), kafka.NoLeader
			}
		}
		return restarted, output, shell.Wait()
	}
	if restarted, output, err := run(); err != nil || fmt.Sprint(restarted) != "[1 2 3]" {
		t.Fatalf("restarted %v: %v\n%s", restarted, err, output)
	}
	c.want("topics create --topic solo --replica-assignment 1", 0, "")
	if restarted, output, err := run(); err == nil || restarted != nil || !strings.Contains(output, "solo-0") {
		t.Errorf("with the only replica of a partition on broker 1, it restarted %v: %v\n%s", restarted, err, output)
	}
}
