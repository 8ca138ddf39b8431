package manual

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

var program string

func TestMain(m *testing.M) { os.Exit(testenv.RunWithProgram(m, &program)) }

func TestReadme(t *testing.T) { follow(t, "README.md") }

func TestBadNight(t *testing.T) { follow(t, "docs/bad-night.md") }

func TestTutorialWithKcat(t *testing.T) {
	testenv.Require(t, testenv.Kcat)
	follow(t, "docs/tutorial-isr.md")
}

var (
	codeBlock = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```")
	prompt    = regexp.MustCompile(`(?m)^ *\$ `)
	startsDev = regexp.MustCompile(`(?m)^(?:go run \./cmd/)?(zkcontroller dev .*)`)
	// readOnly matches the commands that may be repeated until the cluster has caught up.
	readOnly = regexp.MustCompile(`^zkcontroller (doctor|rehearse|timeline|snapshot diff|topics describe|zk get|zk ls)[^|]*$`)
	// varying matches progress lines, times, durations, a lagging follower's offsets, topic ids and event numbers.
	varying = regexp.MustCompile(`(?m)^still .*|\d{4}-\d\d-\d\d|\d\d:\d\d:\d\d(\.\d+)?|in [\d.]+ s;|[\d.]+ s ago, LEO \d+ of \d+|"topic_id": ?"[^"]+"|plan-broker-4-\w+|event\s+\d+`)
)

func read(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join(testenv.Root(), name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// reader is somebody who types a page's commands.
type reader struct {
	*testing.T
	dir     string
	exports string
	dev     *testenv.Process
	ports   *strings.Replacer // from the page's addresses to dev's
}

func follow(t *testing.T, page string) {
	if testing.Short() {
		t.Skip("runs a page's commands as processes; left out with -short")
	}
	t.Parallel()
	r, compared := &reader{T: t, dir: t.TempDir()}, 0
	for _, block := range codeBlock.FindAllStringSubmatch(read(t, page), -1) {
		language, text := block[1], block[2]
		if r.dev == nil {
			r.startDev(text)
			continue
		}
		switch text = r.ports.Replace(text); language {
		case "sh":
			for command := range strings.Lines(text) {
				r.succeed(command)
			}
		case "console":
			for _, step := range strings.Split("\n"+text, "\n$ ")[1:] {
				command, want, _ := strings.Cut(step, "\n")
				r.compare(command, want)
				compared++
			}
		case "text":
			for line := range strings.Lines(text) {
				r.dev.Await("dev prints "+line, func() bool { return sameOutput(r.dev.Output(), "..."+line+"...") })
			}
		case "python":
			if page != "README.md" {
				t.Fatal("package system/pytest runs only the Python of the README")
			}
		default:
			t.Fatalf("nothing checks a block in the language %q", language)
		}
	}
	if r.dev == nil {
		t.Fatal("the page starts no cluster")
	}
	if all := len(prompt.FindAllString(read(t, page), -1)); compared != all {
		t.Errorf("ran %d of the page's %d commands with output", compared, all)
	}
}

// startDev runs the dev command of a page's first block. The README's also has "make test", which runs this test.
func (r *reader) startDev(block string) {
	command := startsDev.FindStringSubmatch(block)
	if command == nil || strings.TrimSpace(strings.NewReplacer(command[0], "", "make test", "").Replace(block)) != "" {
		r.Fatalf("the first block must only start a cluster:\n%s", block)
	}
	freePorts := strings.NewReplacer("2181", "0", "19090", "0", "9097", "0")
	r.dev = testenv.Start(r, "dev", r.shell(context.Background(), "exec "+freePorts.Replace(command[1])))
	r.dev.AwaitMatch("(Ready in)")
	address := func(label string) string { return r.dev.AwaitMatch(`(?m)^` + label + ` +(\S+)`) }
	pairs := []string{"127.0.0.1:2181", address("ZooKeeper"), "127.0.0.1:9097", address("Admin"), "127.0.0.1:19090", address("Controller")}
	for i, broker := range strings.Split(address("Brokers"), ",") {
		pairs = append(pairs, fmt.Sprint("127.0.0.1:", 19091+i), broker)
	}
	r.ports = strings.NewReplacer(pairs...)
}

func (r *reader) shell(ctx context.Context, script string) *exec.Cmd {
	cmd := testenv.Command(ctx, "/bin/sh", "-c", script)
	cmd.Dir = r.dir
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(program)+":"+os.Getenv("PATH")+":/bin:/usr/bin")
	return cmd
}

// run returns all that a command prints, and its exit code.
func (r *reader) run(command string) (string, int) {
	if strings.HasPrefix(command, "export ") {
		r.exports += strings.TrimSpace(command) + "\n"
	}
	ctx, cancel := context.WithTimeout(r.Context(), testenv.Patience)
	defer cancel()
	cmd := r.shell(ctx, r.exports+command)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		r.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

func (r *reader) succeed(command string) {
	if strings.HasPrefix(command, "go install ") { // from the clone to the test's directory, reusing what make has compiled
		command = fmt.Sprintf("cd '%s' && CGO_ENABLED=0 GOBIN='%s' %s", testenv.Root(), r.dir, command)
	}
	if out, code := r.run(command); code != 0 {
		r.Fatalf("$ %s%s\nexit code %d", command, out, code)
	}
}

func (r *reader) compare(command, want string) {
	wantCode := 0
	if strings.Contains(want, "; findings") || strings.Contains(command, "snapshot diff") {
		wantCode = 1
	}
	var differs error
	_ = testenv.Poll(testenv.Patience/6, func() error { // differs has the result
		got, code := r.run(command)
		if differs = nil; code != wantCode || !sameOutput(got, want) {
			differs = fmt.Errorf("$ %s\n%s\nexit code %d, want %d; the page has:\n%s", command, got, code, wantCode, want)
		}
		if !readOnly.MatchString(command) {
			return nil
		}
		return differs
	})
	if differs != nil {
		r.Fatal(differs)
	}
}

// sameOutput compares word by word. In want, "..." matches anything.
func sameOutput(got, want string) bool {
	words := func(s string) string { return strings.Join(strings.Fields(varying.ReplaceAllString(s, "")), " ") }
	pattern := regexp.MustCompile(` ?\\\.\\\.\\\. ?`).ReplaceAllString(regexp.QuoteMeta(words(want)), ".*")
	return regexp.MustCompile("^" + pattern + "$").MatchString(words(got))
}
