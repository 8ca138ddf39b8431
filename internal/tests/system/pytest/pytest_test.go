package pytest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func read(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// examples returns a page's code blocks in a language.
func examples(t *testing.T, page, language string) (blocks []string) {
	t.Helper()
	for _, m := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(read(t, testenv.Root(), page), -1) {
		blocks = append(blocks, m[1])
	}
	if len(blocks) == 0 {
		t.Fatalf("%s has no block of %s", page, language)
	}
	return blocks
}

// inEmptyFolder returns a command that runs in a new folder with only the given file.
func inEmptyFolder(t *testing.T, file, text, name string, args ...string) *exec.Cmd {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	t.Cleanup(cancel)
	cmd := testenv.Command(ctx, name, args...)
	cmd.Dir = t.TempDir()
	if err := os.WriteFile(filepath.Join(cmd.Dir, file), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return cmd
}

// pytest returns the command that runs the tests in source. When the Go test ends, no cluster
// may be running, and no file may be left.
func pytest(t *testing.T, source string, args ...string) *exec.Cmd {
	t.Helper()
	args = append(args, "--strict-markers", "-W", "error", "-p", "no:cacheprovider", "--basetemp", t.TempDir())
	cmd := inEmptyFolder(t, "test_it.py", source, installed(t, "pytest"), args...)
	tmp := t.TempDir()
	cmd.Env = append(withoutPath(), "TMPDIR="+tmp, "PYTHONDONTWRITEBYTECODE=1")
	t.Cleanup(func() {
		if n := clusters(t); n != 0 {
			t.Errorf("%d clusters are still running", n)
		}
		for dir, want := range map[string]int{tmp: 0, cmd.Dir: 1} {
			if files, err := os.ReadDir(dir); err != nil || len(files) != want {
				t.Errorf("files are left: %v; error %v", files, err)
			}
		}
	})
	return cmd
}

// clusters counts the running programs that came from the installed wheel.
func clusters(t *testing.T) int {
	t.Helper()
	out, err := exec.Command("ps", "-A", "-ww", "-o", "args=").Output()
	if err != nil {
		t.Fatalf("ps: %v", err)
	}
	return len(regexp.MustCompile(regexp.QuoteMeta(filepath.Base(shared))+`/.*/zkcontroller dev --fixture`).FindAll(out, -1))
}

// expect runs the command, checks its exit code and that its output matches a pattern, and returns the output.
func expect(t *testing.T, cmd *exec.Cmd, code int, pattern string) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code || !regexp.MustCompile(pattern).Match(out) {
		t.Fatalf("want exit code %d and %q; got error %v and:\n%s", code, pattern, err, out)
	}
	return string(out)
}

const allPassed = `= \d+ passed(, \d+ warnings?)? in `

func TestCluster(t *testing.T) {
	cmd := pytest(t, read(t, "testdata/methods.py"))
	cmd.Env = append(cmd.Env, fmt.Sprint("FREE_PORT=", testenv.FreePort(t)))
	expect(t, cmd, 0, allPassed)
}

// Go and Java make the same calls, and must get the same results.
func TestTableOfCalls(t *testing.T) {
	cmd := pytest(t, read(t, "testdata/calls.py"))
	cmd.Env = append(cmd.Env, "CALLS_TABLE="+filepath.Join(testenv.Root(), "internal/node/fixture/testdata/calls.txt"))
	expect(t, cmd, 0, allPassed)
}

func TestAiming(t *testing.T) {
	expect(t, pytest(t, read(t, "testdata/aiming.py")), 0, allPassed)
}

func TestLeadersThatLoseRecords(t *testing.T) {
	const warning = `a fault hit nothing: all brokers: the next 2 Produce requests of client "other" kill`
	expect(t, pytest(t, read(t, "testdata/leaders.py")), 0, `(?s)`+warning+`.*= 4 passed, 1 warning in `)
}

func TestHeldReassignments(t *testing.T) {
	expect(t, pytest(t, read(t, "testdata/holding.py")), 0, allPassed)
}

func TestWaitUntilReading(t *testing.T) {
	expect(t, pytest(t, read(t, "testdata/reading.py")), 0, allPassed)
}

func TestBadInput(t *testing.T) {
	expect(t, pytest(t, read(t, "testdata/bad_input.py")), 0, allPassed)
}

func TestFiftyClusters(t *testing.T) {
	expect(t, pytest(t, read(t, "testdata/fifty.py"), "-n", "2"), 0, `= 50 passed in `)
}

func TestFailureShowsTheTimeline(t *testing.T) {
	for _, workers := range []string{"0", "2"} {
		out := expect(t, pytest(t, read(t, "testdata/failing.py"), "-n", workers, "-rP"), 1, `= 5 failed, 1 passed, 1 warning, 2 errors in `)
		for text, want := range map[string]int{
			"- Kafka timeline -":                              5,
			`hit nothing -+\n.*EndTxn request`:                1,
			`that hit nothing`:                                1,
			`only-address-0: leader 2 -> \d`:                  1,
			`Kafka warnings -+\n.*controlled shutdown failed`: 1,
			`in-test-0: leader \d -> \d, .*left the`:          1,
			`in-setup-0: leader \d -> \d, .*left the`:         1,
			`own-fixture-0: leader \d -> \d, .*left the`:      1,
			`Kafka timeline -+\nthe cluster is closed`:        1,
			`_process\.py:\d`:                                 0,
			`passing-0`:                                       0,
			`(?m)^E .*did not start .*\nE .*no-partitions`:    1,
		} {
			if got := len(regexp.MustCompile(text).FindAllString(out, -1)); got != want {
				t.Errorf("with %s workers, %q appears %d times, want %d:\n%s", workers, text, got, want, out)
			}
		}
	}
}

func TestKilledRunnerLeavesNothing(t *testing.T) {
	cmd := pytest(t, read(t, "testdata/forking.py"), "--capture=no")
	// The runner's forked child lives until this pipe closes.
	stdin, keepAlive, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer stdin.Close()
	defer keepAlive.Close()
	// With a pipe for the output, Wait would wait for that child too.
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "the test forks or ends", func() bool {
		return regexp.MustCompile(`child is running|= \d+ `).MatchString(read(t, log.Name()))
	})
	if n := clusters(t); n != 2 {
		t.Errorf("%d clusters are running, want 2:\n%s", n, read(t, log.Name()))
	}
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait() // reports the kill
	testenv.Eventually(t, "the clusters end", func() bool { return clusters(t) == 0 })
}
