package manual

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

const (
	// ControllerGuide is the page that uses the cluster of docker-compose.yml.
	ControllerGuide = "docs/controller.md"
	// ReadmeWalk is the heading of the README's section that uses the same cluster.
	ReadmeWalk = "On Apache ZooKeeper"
	// OwnZooKeeperWalk is the heading of the section of ControllerGuide that starts its servers by hand instead.
	OwnZooKeeperWalk = "On your own ZooKeeper"
)

var (
	codeBlock = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```")
	prompt    = regexp.MustCompile(`(?m)^ *\$ `)
	// event matches a line with the indented lines below it.
	event = regexp.MustCompile(`(?m)^\S.*(\n .*)*`)
	// readOnly matches the commands that may be repeated until the cluster has caught up.
	readOnly = regexp.MustCompile(`^(zkcontroller|cluster|scripts/cluster\.sh) (doctor|rehearse|timeline|snapshot diff|topics describe|zk(cli)? (get|ls))[^|]*$|^zkcontroller fault status `)
	// varying matches progress lines, times, durations, a lagging follower's offsets, topic ids, and the
	// numbers of events and announcements.
	varying = regexp.MustCompile(`(?m)^still .*|^[\d:.]{12} +\d+  |\d{4}-\d\d-\d\d|\d\d:\d\d:\d\d(\.\d+)?|in [\d.]+ s;|[\d.]+ s ago, (LEO|log end offset) \d+ of \d+|` +
		`"topic_id": ?"[^"]+"|plan-broker-\d-\w+|event\s+\d+|isr_change_\d+`)
)

// Read returns a file of the repository.
func Read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(testenv.Root(), name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Section returns the section of a page that has a heading of the second level.
func Section(t *testing.T, page, heading string) string {
	t.Helper()
	_, rest, found := strings.Cut(Read(t, page), "\n## "+heading+"\n")
	if !found {
		t.Fatalf("%s has no section %q", page, heading)
	}
	section, _, _ := strings.Cut(rest, "\n## ")
	return section
}

// Reader is somebody who types a page's commands.
type Reader struct {
	*testing.T
	Dir     string
	Env     []string
	Changes *strings.Replacer // what this reader has to type and see differently

	Dashboard string // the host and port that the reader's browser shows

	setUp   string           // the lines that define variables and aliases
	watched *testenv.Process // what runs in the other terminal
	seen    int              // how much of its output belongs to earlier steps
}

// Follow runs the code blocks of text, which is a page or a part of it.
func (r *Reader) Follow(page, text string) {
	blocks := codeBlock.FindAllStringSubmatch(text, -1)
	if len(blocks) == 0 {
		r.Fatalf("no code block in this part of %s:\n%s", page, text)
	}
	compared, previous := 0, ""
	for _, block := range blocks {
		language, code := block[1], r.Changes.Replace(block[2])
		if previous == "text" && language != "text" {
			r.seen = len(r.watched.Output())
		}
		previous = language
		switch {
		case language == "sh":
			for command := range strings.Lines(code) {
				r.succeed(strings.TrimSpace(command))
			}
		case language == "console":
			for _, step := range strings.Split("\n"+code, "\n$ ")[1:] {
				command, want, _ := strings.Cut(step, "\n")
				r.compare(command, want)
				compared++
			}
		case language == "text" && r.watched != nil:
			for _, want := range event.FindAllString(code, -1) {
				r.await(want)
			}
		case language == "steps":
			r.awaitSteps(event.FindAllString(code, -1))
		case language == "python" && page == "README.md": // package system/pytest runs it
		case language == "go" && page == "README.md":
			r.compareExcerpt(code, "examples/testcontainers/reassign_test.go")
		case language == "mermaid" && page == ControllerGuide: // see TestDiagramsAreTheStateMachines
		case language == "" && strings.Contains(code, "─►"): // a drawing
		default:
			r.Fatalf("nothing checks this block of %s:\n%s", page, block[0])
		}
	}
	if all := len(prompt.FindAllString(text, -1)); compared != all {
		r.Errorf("ran %d of the page's %d commands with output", compared, all)
	}
}

// compareExcerpt checks that each part of code between lines of "..." is in a file, where it is indented once.
func (r *Reader) compareExcerpt(code, file string) {
	source := strings.ReplaceAll(Read(r.T, file), "\n\t", "\n")
	for part := range strings.SplitSeq(code, "...\n") {
		if !strings.Contains(source, part) {
			r.Errorf("%s lacks these lines:\n%s", file, part)
		}
	}
}

func (r *Reader) shell(ctx context.Context, shell, script string) *exec.Cmd {
	cmd := testenv.Command(ctx, shell, "-c", script)
	cmd.Dir, cmd.Env = r.Dir, r.Env
	return cmd
}

// run returns all that a command prints, and its exit code.
func (r *Reader) run(command string) (string, int) {
	if strings.HasPrefix(command, "export ") || strings.HasPrefix(command, "alias ") {
		r.setUp += command + "\n"
	}
	ctx, cancel := context.WithTimeout(r.Context(), testenv.Patience)
	defer cancel()
	cmd := r.shell(ctx, "/bin/sh", r.setUp+command)
	cmd.WaitDelay = time.Second // for a child that outlives a killed shell
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		r.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

func (r *Reader) succeed(command string) {
	if strings.HasSuffix(command, " --follow") || strings.HasPrefix(command, "zkcontroller run ") {
		r.watch(command)
		return
	}
	if strings.Contains(command, "zkcontroller dev --zookeeper ") {
		r.watch(command)
		r.watched.AwaitMatch("(Ready in)")
		return
	}
	if out, code := r.run(command); code != 0 {
		r.Fatalf("$ %s\n%s\nexit code %d", command, out, code)
	}
}

// watch runs a command in another terminal, which lacks the first one's set-up. Closing the input
// ends the command's whole process group, as Ctrl-C would.
func (r *Reader) watch(command string) {
	cmd := r.shell(context.Background(), "bash", "set -m; "+command+" </dev/null & read -r; kill -- -$!")
	input, err := cmd.StdinPipe()
	if err != nil {
		r.Fatal(err)
	}
	terminal := testenv.Start(r, command, cmd)
	r.Cleanup(func() {
		input.Close()
		<-terminal.Exited
	})
	r.watched = terminal
}

// await waits until the other terminal prints an event that contains want.
func (r *Reader) await(want string) {
	pattern := patternOf("...\n" + want + "\n...")
	r.watched.Await(r.watched.Name+" prints\n"+want, func() bool {
		return slices.ContainsFunc(event.FindAllString(r.watched.Output()[r.seen:], -1), func(got string) bool { return pattern.MatchString(words(got)) })
	})
}

func (r *Reader) compare(command, want string) {
	wantCode := 0
	if strings.Contains(want, "; findings") || strings.Contains(command, "snapshot diff") {
		wantCode = 1
	}
	limit := time.Duration(0)
	if readOnly.MatchString(command) {
		limit = testenv.Patience
	}
	pattern := patternOf(want)
	err := testenv.Poll(limit, func() error {
		if got, code := r.run(command); code != wantCode || !pattern.MatchString(words(got)) {
			return fmt.Errorf("$ %s\n%s\nexit code %d, want %d; the page has:\n%s", command, got, code, wantCode, want)
		}
		return nil
	})
	if err != nil {
		r.Fatal(err)
	}
}

// words drops from output what varies, and its layout.
func words(output string) string {
	return strings.Join(strings.Fields(varying.ReplaceAllString(output, "")), " ")
}

// patternOf matches the words of the output that a page shows, in which "..." stands for anything.
func patternOf(want string) *regexp.Regexp {
	return regexp.MustCompile("^" + regexp.MustCompile(` ?\\\.\\\.\\\. ?`).ReplaceAllString(regexp.QuoteMeta(words(want)), ".*") + "$")
}
