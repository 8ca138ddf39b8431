package testenv

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The parts that REQUIRE_REAL can name.
const (
	Browser = "browser"
	Docker  = "docker"
	Java    = "java"
	Kafka   = "kafka"
)

// Required reports whether REQUIRE_REAL, a comma-separated list, names the part.
func Required(part string) bool {
	return slices.ContainsFunc(strings.Split(os.Getenv("REQUIRE_REAL"), ","), func(s string) bool {
		return strings.TrimSpace(s) == part
	})
}

// Missing skips a test that lacks a part, or fails it if REQUIRE_REAL names the part.
func Missing(t testing.TB, part, reason, remedy string) {
	t.Helper()
	if Required(part) {
		t.Fatalf("%s is required (REQUIRE_REAL) but %s; %s", part, reason, remedy)
	}
	t.Skipf("needs %s: %s; %s", part, reason, remedy)
}

// Require calls Missing if the part, Java or Kafka, is not available.
func Require(t testing.TB, part string) {
	t.Helper()
	switch part {
	case Java:
		if err := probeJava(); err != nil {
			Missing(t, part, err.Error(), "install a Java runtime 11 or later (Debian: default-jre-headless)")
		}
	case Kafka:
		Require(t, Java)
		if len(KafkaVersions()) == 0 {
			Missing(t, part, "no Kafka jars under "+JarsDir(),
				"run scripts/jars.sh .cache/jars 3.9.1 (another folder is named in ZKC_JARS)")
		}
	default:
		t.Fatalf("real.Require: unknown part %q", part)
	}
}

func probeJava() error {
	out, err := exec.Command("java", "-version").CombinedOutput()
	if err != nil {
		return fmt.Errorf("java -version fails: %w: %s", err, firstLine(string(out)))
	}
	return nil
}

func firstLine(s string) string {
	s, _, _ = strings.Cut(strings.TrimSpace(s), "\n")
	return s
}

// JarsDir returns the directory that holds the sets of jars (3.9.1, zk-3.9.5, …): ZKC_JARS, or
// else .cache/jars under the module's root.
func JarsDir() string {
	if d := os.Getenv("ZKC_JARS"); d != "" {
		return d
	}
	dir, err := os.Getwd()
	if err != nil {
		return filepath.Join(".cache", "jars")
	}
	for d := dir; ; d = filepath.Dir(d) {
		if _, err := os.Stat(filepath.Join(d, "go.mod")); err == nil {
			return filepath.Join(d, ".cache", "jars")
		}
		if d == filepath.Dir(d) {
			return filepath.Join(dir, ".cache", "jars")
		}
	}
}

// JarSet returns the directory of a set of jars, or "" if it has none.
func JarSet(name string) string {
	d := filepath.Join(JarsDir(), name)
	if m, err := filepath.Glob(filepath.Join(d, "*.jar")); err != nil || len(m) == 0 {
		return ""
	}
	return d
}

// KafkaVersions returns the Kafka versions whose jars are available, oldest first.
func KafkaVersions() []string {
	m, _ := filepath.Glob(filepath.Join(JarsDir(), "*", "kafka_*.jar"))
	var out []string
	for _, p := range m {
		out = append(out, filepath.Base(filepath.Dir(p)))
	}
	slices.Sort(out)
	return slices.Compact(out)
}
