package manual

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

var (
	firstExample = regexp.MustCompile(`\nExamples:\n((?:.+\n)+)`)
	warning      = regexp.MustCompile(`(?im)^.*(level=(warning|error)|warning:).*$`)
)

// firstExample returns the commands of the first example on a help page.
func (r *Reader) firstExample(command string) (commands []string) {
	page, _ := r.run("zkcontroller " + command + " --help")
	example := firstExample.FindStringSubmatch(page)
	if example == nil {
		r.Fatalf("no example:\n%s", page)
	}
	for line := range strings.Lines(strings.ReplaceAll(example[1], "\\\n", "")) {
		if line = strings.TrimSpace(line); !strings.HasPrefix(line, "#") {
			commands = append(commands, r.Changes.Replace(line))
		}
	}
	return commands
}

// startFirstExample runs the first example of a server in another terminal.
func (r *Reader) startFirstExample(command string) *testenv.Process {
	example := r.firstExample(command)
	ownZooKeeper := "--zookeeper " + r.Changes.Replace("127.0.0.1:2181") + "/"
	if len(example) != 1 || !strings.Contains(example[0], ownZooKeeper) {
		r.Fatalf("want one command that uses a chroot: %q", example)
	}
	return testenv.Start(r, command, r.shell(context.Background(), "/bin/sh", "exec "+example[0]))
}

func (r *Reader) wantNoWarning(name, output string) {
	r.Helper()
	if lines := warning.FindAllString(output, -1); lines != nil {
		r.Errorf("%s warns:\n%s", name, strings.Join(lines, "\n"))
	}
}

// wantOneElection checks in the log of run that it was elected once, and had adopted the brokers' version by then.
func (r *Reader) wantOneElection(log string) {
	r.Helper()
	terms := strings.Split(log, `msg="elected controller"`)
	if len(terms) != 2 || !strings.Contains(terms[0], "adopting inter.broker.protocol.version=2.6") {
		r.Errorf("want the brokers' version, and then one election:\n%s", log)
	}
}

// CI repeats this with TEST_ZOOKEEPER=apache.
func TestFirstExamplesOfTheHelp(t *testing.T) {
	t.Parallel()
	testenv.DependOnProgram()
	zooKeeper := testenv.ZooKeeper(t).Addr()
	r := &Reader{T: t, Dir: t.TempDir(), Env: append(os.Environ(), "PATH="+filepath.Dir(program)+":/bin:/usr/bin"),
		Changes: strings.NewReplacer("127.0.0.1:2181", zooKeeper, "127.0.0.1:9090", fmt.Sprint("127.0.0.1:", testenv.FreePort(t)))}

	brokers := r.startFirstExample("broker")
	noController := brokers.AwaitMatch(`(level=warning msg="the cluster has no controller)`)
	controller := r.startFirstExample("run")
	controller.AwaitMatch(`(msg=ready)`)

	// Each command of zk's example has a query, and the answer that shows its effect.
	const state = "zkcontroller zk get --raw /brokers/topics/t/partitions/0/state"
	effects := []struct{ query, answer string }{
		{"zkcontroller zk ls /brokers/ids", "1 2 3"},
		{state, `..."leader":1,..."isr":[1,2]...`},
		{"zkcontroller zk ls /admin", "delete_topics"},
		{state, `..."leader":3,..."isr":[2,3]...`},
		{"zkcontroller zk ls /brokers/topics", ""},
	}
	commands := r.firstExample("zk")
	if len(commands) != len(effects) {
		t.Fatalf("want commands that choose the cluster, and create, reassign, read and delete a topic: %q", commands)
	}
	for i, command := range commands {
		out, code := r.run(command)
		if code != 0 {
			t.Fatalf("$ %s\n%s\nexit code %d", command, out, code)
		}
		r.wantNoWarning(command, out)
		r.compare(effects[i].query, effects[i].answer)
	}
	r.compare("zkcontroller zk ls / --zookeeper "+zooKeeper, "sandbox zookeeper")

	// Only brokers before protocol version 2.7 show the fifth watcher.
	brokers.AwaitMatch(`(announced ISR changes)`)
	r.compare("zkcontroller zk ls /isr_change_notification", "")
	r.wantNoWarning("broker", strings.Replace(brokers.Output(), noController, "", 1))
	r.wantNoWarning("run", controller.Output())

	brokers.Stop(testenv.Patience)
	controller.Stop(testenv.Patience)
	r.wantOneElection(controller.Output())
	if n := strings.Count(brokers.Output(), "controlled shutdown succeeded"); n != 3 {
		t.Errorf("%d of 3 brokers had a controlled shutdown", n)
	}
}
