package testenv

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
)

// The parts that REQUIRE_REAL can name.
const (
	Bash     = "bash"
	Browser  = "browser"
	Docker   = "docker"
	Java     = "java" // a JDK, and Apache ZooKeeper
	Kafka    = "kafka"
	Kcat     = "kcat"
	Kerberos = "kerberos" // MIT's KDC and tools
	Node     = "node"
	Python   = "python"
)

// parts has the make target that asks for each part, and the programs that the part needs on
// the PATH. The tests of Browser and Docker look for theirs in other ways.
var parts = map[string]struct {
	tier     string
	programs []string
}{
	Bash:     {"test-real", []string{"bash"}},
	Browser:  {"browser", nil},
	Docker:   {"test-containers", nil},
	Java:     {"test-real", []string{"java", "javac"}},
	Kafka:    {"test-real", []string{"java", "javac"}},
	Kcat:     {"test-real", []string{"kcat"}},
	Kerberos: {"test-real", []string{"kinit", "kvno"}},
	Node:     {"test-real", []string{"node", "npm"}},
	Python:   {"test-real", []string{"python3"}},
}

// Required reports whether REQUIRE_REAL, a comma-separated list, names the part.
func Required(part string) bool {
	return slices.ContainsFunc(strings.Split(os.Getenv("REQUIRE_REAL"), ","), func(s string) bool {
		return strings.TrimSpace(s) == part
	})
}

// Require skips the test unless REQUIRE_REAL names the part. If it does, and a program of the
// part is missing, the test fails.
func Require(t testing.TB, part string) {
	t.Helper()
	p, ok := parts[part]
	if !ok {
		t.Fatalf("testenv.Require: unknown part %q", part)
	}
	if !Required(part) {
		t.Skipf("needs %s: run make %s, or set REQUIRE_REAL=%[1]s", part, p.tier)
	}
	for _, program := range p.programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Fatalf("REQUIRE_REAL names %s, but %s is not on the PATH; install it (see make deps)", part, program)
		}
	}
}

// Full reports whether TEST_FULL is set. Without it, long enumerations run a fixed sample.
func Full() bool { return sampling.Off() }

// Root returns the directory of the main module, also for tests of a nested one.
func Root() string {
	dir, _ := filepath.Abs(".") // on an error, the search ends at once
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "cmd", "zkcontroller", "main.go")); err == nil {
			return dir
		}
	}
	return "."
}

// JarsDir returns the directory that holds the sets of jars (3.9.1, zk-3.9.5, …): ZKC_JARS, or
// else .cache/jars under Root.
func JarsDir() string {
	if d := os.Getenv("ZKC_JARS"); d != "" {
		return d
	}
	return filepath.Join(Root(), ".cache", "jars")
}

// KafkaJars requires Kafka, and returns the directory of a set of its jars, such as 3.9.1.
func KafkaJars(t testing.TB, set string) string {
	t.Helper()
	Require(t, Kafka)
	dir, err := jarSet(set)
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func jarSet(set string) (string, error) {
	dir := filepath.Join(JarsDir(), set)
	if jars, err := filepath.Glob(filepath.Join(dir, "*.jar")); err != nil || len(jars) == 0 {
		return "", fmt.Errorf("%s has no jars; run scripts/jars.sh %s %s", dir, JarsDir(), set)
	}
	return dir, nil
}
