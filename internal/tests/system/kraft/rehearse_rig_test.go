package kraft

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/rehearsal"
)

// rehearsalRig is a run of the program's kraft rehearse.
type rehearsalRig struct {
	rehearsal.Report // after finish, with -o json

	t      testing.TB
	cmd    *exec.Cmd
	tmp    string
	kept   string
	stdout bytes.Buffer
	lines  *bufio.Scanner
	text   string // all output so far, except JSON
}

// newRehearsal prepares the command for a tree whose brokers do not run. It gives a broker's file, so that none is asked.
func newRehearsal(t testing.TB, args ...string) *rehearsalRig {
	t.Helper()
	if i := slices.Index(args, "--zookeeper"); i >= 0 {
		file := testenv.PropertiesFile(t, "broker.id=1 inter.broker.protocol.version=3.9 zookeeper.connect="+args[i+1])
		args = append([]string{"--server-properties", file}, args...)
	}
	return newBareRehearsal(t, args...)
}

// newBareRehearsal prepares the command. A last argument --keep gets a folder.
func newBareRehearsal(t testing.TB, args ...string) *rehearsalRig {
	t.Helper()
	jars := testenv.KafkaJars(t, "3.9.1")
	r := &rehearsalRig{t: t, tmp: t.TempDir()}
	if args[len(args)-1] == "--keep" {
		r.kept = filepath.Join(t.TempDir(), "kept")
		args = append(args, r.kept)
	}
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	r.cmd = exec.CommandContext(ctx, binary, append([]string{"kraft", "rehearse", "--kafka", jars, "--confirm", "0"}, args...)...)
	r.cmd.Env = append(os.Environ(), "TMPDIR="+r.tmp)
	return r
}

func (r *rehearsalRig) start() *rehearsalRig {
	r.t.Helper()
	pipe, err := r.cmd.StderrPipe()
	if err != nil {
		r.t.Fatal(err)
	}
	r.lines, r.cmd.Stdout = bufio.NewScanner(pipe), r.cmd.Stderr
	if slices.Contains(r.cmd.Args, "-ojson") {
		r.cmd.Stdout = &r.stdout
	}
	if err := r.cmd.Start(); err != nil {
		r.t.Fatal(err)
	}
	return r
}

// after waits for a line that begins with the given words, such as the name of a step.
func (r *rehearsalRig) after(words string) *rehearsalRig {
	r.t.Helper()
	for r.lines.Scan() {
		if r.text += r.lines.Text() + "\n"; strings.HasPrefix(r.lines.Text(), words+" ") {
			return r
		}
	}
	r.t.Fatalf("no line %q in:\n%s", words, r.text)
	return nil
}

// jvm returns the process of the step start, or nil.
func (r *rehearsalRig) jvm() *os.Process {
	m := regexp.MustCompile(`of heap, process (\d+)`).FindStringSubmatch(r.text)
	if m == nil {
		return nil
	}
	pid, _ := strconv.Atoi(m[1])
	p, _ := os.FindProcess(pid)
	return p
}

// finish waits for the exit code, and checks that no file and no JVM is left.
func (r *rehearsalRig) finish(code int) *rehearsalRig {
	r.t.Helper()
	for r.lines.Scan() {
		r.text += r.lines.Text() + "\n"
	}
	_ = r.cmd.Wait()
	if r.stdout.Len() > 0 {
		if err := json.Unmarshal(r.stdout.Bytes(), &r.Report); err != nil {
			r.t.Fatalf("%v in:\n%s", err, &r.stdout)
		}
	}
	r.t.Logf("\n%sfailure: %+v, differences: %v", r.text, r.Failure, r.Differences)
	if got := r.cmd.ProcessState.ExitCode(); got != code {
		r.t.Fatalf("exit code %d, want %d; findings: %+v", got, code, r.Findings)
	}
	if left, _ := os.ReadDir(r.tmp); len(left) > 0 {
		r.t.Errorf("left behind: %v", left)
	}
	if p := r.jvm(); p != nil && p.Signal(syscall.Signal(0)) == nil {
		r.t.Errorf("the JVM %d still runs", p.Pid)
	}
	return r
}

// says checks the text for phrases, however it is wrapped.
func (r *rehearsalRig) says(phrases ...string) {
	r.t.Helper()
	for _, phrase := range phrases {
		if !strings.Contains(strings.Join(strings.Fields(r.text), " "), phrase) {
			r.t.Errorf("the output lacks %q", phrase)
		}
	}
}

func (r *rehearsalRig) finds(name string) {
	r.t.Helper()
	if !slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return f.Name == name }) {
		r.t.Errorf("no finding %s in %+v", name, r.Findings)
	}
}

// copy returns the kept copy "before" or "after".
func (r *rehearsalRig) copy(name string) *zkmeta.Tree {
	r.t.Helper()
	tree, _, err := snapshot.Open(filepath.Join(r.kept, name))
	if err != nil {
		r.t.Fatal(err)
	}
	return tree
}

// files returns the contents of the kept folder.
func (r *rehearsalRig) files() map[string][]byte {
	r.t.Helper()
	all, folder := map[string][]byte{}, os.DirFS(r.kept)
	if err := fs.WalkDir(folder, ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			all[name], err = fs.ReadFile(folder, name)
		}
		return err
	}); err != nil {
		r.t.Fatal(err)
	}
	return all
}

// plannedController writes an operator's controller file, whose addresses are all zk.
func plannedController(t testing.TB, zk string, keys map[string]string) string {
	t.Helper()
	text := "process.roles=controller\nnode.id=3000\ncontroller.quorum.voters=3000@" + zk + "\ncontroller.listener.names=CONTROLLER\n" +
		"listeners=CONTROLLER://" + zk + "\nzookeeper.metadata.migration.enable=true\nzookeeper.connect=" + zk + "\nlog.dirs=" + t.TempDir() + "\n"
	for key, value := range keys {
		text += key + "=" + value + "\n"
	}
	name := filepath.Join(t.TempDir(), "controller.properties")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}
