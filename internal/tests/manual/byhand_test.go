package manual

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

const (
	znodes     = "docs/znodes.md"
	byHandWalk = "Play the brokers by hand"
)

// zkCliStep matches a prompt's number, the command, and the line of output if there is one.
var zkCliStep = regexp.MustCompile(`(?m)^(\d)> (.*)\n([^\d\n].*\n)?`)

// CI repeats this with TEST_ZOOKEEPER=apache.
func TestApacheZkCliPlaysBrokers(t *testing.T) {
	testenv.Require(t, testenv.Java)
	zk := testenv.ZooKeeper(t)
	testenv.DependOnProgram()
	ownPorts := strings.NewReplacer("127.0.0.1:2181", zk.Addr(), "9097", fmt.Sprint(testenv.FreePort(t)),
		"29091", fmt.Sprint(testenv.FreePort(t)), "29092", fmt.Sprint(testenv.FreePort(t)), "29093", fmt.Sprint(testenv.FreePort(t)))
	section := ownPorts.Replace(Section(t, znodes, byHandWalk))
	blocks := codeBlock.FindAllStringSubmatch(section, -1)
	arguments := regexp.MustCompile("`zkCli.sh (.+?)`").FindStringSubmatch(section)
	if len(blocks) < 2 || arguments == nil {
		t.Fatalf("want a command for run, one for zkCli, and steps:\n%s", section)
	}

	controller := testenv.Start(t, "run", newReader(t).shell(context.Background(), "/bin/sh", "exec "+blocks[0][2]))
	controller.AwaitMatch(`(msg=ready)`)
	sessions := map[string]*zkCli{}
	for _, block := range blocks[1:] {
		if block[1] != "zkcli" || zkCliStep.ReplaceAllString(block[2], "") != "" {
			t.Fatalf("nothing checks this block:\n%s", block[0])
		}
		for _, step := range zkCliStep.FindAllStringSubmatch(block[2], -1) {
			prompt, command, want := step[1], step[2], step[3]
			if sessions[prompt] == nil {
				sessions[prompt] = startZkCli(t, strings.Fields(arguments[1]))
			}
			sessions[prompt].enter(t, command, want)
		}
	}
	for _, wait := range []string{"msg=resigned", "no broker has shown", "outcome=waits"} {
		if controller.Printed(wait) {
			t.Errorf("run has logged %q", wait)
		}
	}
}

// zkCli is a session of Apache's shell.
type zkCli struct {
	*testenv.Process
	input io.Writer
}

func startZkCli(t *testing.T, arguments []string) *zkCli {
	java := []string{"-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=off",
		"-cp", filepath.Join(testenv.JarsDir(), testenv.ZKJars(), "*"), "org.apache.zookeeper.ZooKeeperMain"}
	cmd := testenv.Command(context.Background(), "java", append(java, arguments...)...)
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	z := &zkCli{testenv.Start(t, "zkCli", cmd), input}
	z.AwaitMatch(`(SyncConnected.*\n)`)
	return z
}

// enter types a command and compares its output. It repeats a read until the controller has caught up.
func (z *zkCli) enter(t *testing.T, command, want string) {
	t.Helper()
	if command == "quit" {
		fmt.Fprintln(z.input, command)
		testenv.Eventually(t, "zkCli has ended", z.Ended)
		return
	}
	limit := testenv.Patience
	if !strings.HasPrefix(command, "get ") && !strings.HasPrefix(command, "ls ") {
		limit = 0
	}
	err := testenv.Poll(limit, func() error {
		if got := z.outputOf(command); !patternOf(want).MatchString(words(got)) {
			return fmt.Errorf("> %s\n%s\nthe page has:\n%s", command, got, want)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// outputOf runs a command. On a pipe zkCli prints no prompt, so the output of "version" marks the end.
func (z *zkCli) outputOf(command string) (output string) {
	before := len(z.Output())
	fmt.Fprintf(z.input, "%s\nversion\n", command)
	z.Await("zkCli answers "+command, func() bool {
		var version string
		output, version, _ = strings.Cut(z.Output()[before:], "ZooKeeper CLI version")
		return strings.HasSuffix(version, "\n")
	})
	return output
}
