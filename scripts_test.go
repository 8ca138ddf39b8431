package zkcontroller_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestSummaryCountsSkips(t *testing.T) {
	const log = `=== RUN   TestA
--- PASS: TestA (0.00s)
=== RUN   TestB
    b_test.go:7: no Java
--- SKIP: TestB (0.00s)
--- cases run: ok, log cases.log
--- kazoo: skipped, no python3
`
	for _, c := range []struct {
		need, steps, more, end string
		fails                  bool
	}{
		{"", "0", "", "skipped: TestB (no Java)\nskipped: kazoo (no python3)\n2 passed, 0 failed, 2 skipped\n", false},
		{"docker,java", "0", "", "2 passed, 1 failed, 1 skipped\n", true},
		{"", "1", "", "2 passed, 1 failed, 2 skipped\n", true},
		{"", "0", "--- FAIL: TestC (0.00s)\n--- lin: FAILED, log lin.log\n", "2 passed, 2 failed, 2 skipped\n", true},
		{"", "1", "=== RUN   TestC\n    c_test.go:9: got 1\n--- FAIL: TestC (0.00s)\n--- kgo: FAILED, log kgo.log\n    28 of 29\n--- lin: ok, log lin.log\n    10 good\n",
			"failed: TestC (got 1)\nfailed: kgo: FAILED, log kgo.log\n    28 of 29\n3 passed, 2 failed, 2 skipped\n", true},
	} {
		cmd := exec.Command("awk", "-v", "need="+c.need, "-v", "steps="+c.steps, "-f", "scripts/summary.awk")
		cmd.Stdin = strings.NewReader(log + c.more)
		out, err := cmd.CombinedOutput()
		if !strings.HasSuffix(string(out), c.end) || (err != nil) != c.fails {
			t.Errorf("%+v: error %v, output:\n%s", c, err, out)
		}
	}
}

// runWithoutRealParts runs a copy of a script as a user who is not root, and has
// neither Docker nor Java.
func runWithoutRealParts(t *testing.T, require string, args ...string) (string, error) {
	t.Helper()
	root := t.TempDir()
	if err := os.CopyFS(filepath.Join(root, "scripts"), os.DirFS("scripts")); err != nil {
		t.Fatal(err)
	}
	bin := filepath.Join(root, "bin")
	if err := os.Mkdir(bin, 0o755); err != nil {
		t.Fatal(err)
	}
	for name, body := range map[string]string{"id": "echo 1000", "docker": "exit 127", "java": "exit 127", "javac": "exit 127", "zkcontroller": "exit 1"} {
		if err := os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"+body+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command("bash", args...)
	cmd.Dir = root
	cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "REQUIRE_REAL="+require)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestJudgeThatCannotRunSaysSo(t *testing.T) {
	for _, c := range []struct{ form, require, verdict string }{
		{"full", "", "FAILED"}, {"short", "docker,java", "FAILED"}, {"short", "", "skipped"},
	} {
		out, err := runWithoutRealParts(t, c.require, "scripts/judges.sh", c.form, "traces")
		if !strings.Contains(out, "traces: "+c.verdict+", no javac") || (err != nil) != (c.verdict == "FAILED") {
			t.Errorf("%+v: error %v, output:\n%s", c, err, out)
		}
	}
}

func TestUpWithoutRealPartsNamesDev(t *testing.T) {
	out, err := runWithoutRealParts(t, "", "scripts/up.sh")
	if err == nil || !strings.Contains(out, "zkcontroller dev --listen 2181 --port-base 19090") {
		t.Errorf("error %v, output:\n%s", err, out)
	}
}

func TestImageGetsALinuxBinary(t *testing.T) {
	dockerfile, err := os.ReadFile("Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	copied := regexp.MustCompile(`(?m)^COPY (\S+)`).FindSubmatch(dockerfile)[1]
	out, err := exec.Command("make", "-n", "image-binary", "GOOS=darwin").CombinedOutput()
	if err != nil || !regexp.MustCompile(`GOOS=linux .* -o `+string(copied)+` `).Match(out) {
		t.Errorf("the image gets %s; error %v, built by:\n%s", copied, err, out)
	}
}
