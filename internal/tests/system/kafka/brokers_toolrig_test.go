package kafka

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// tools are Kafka's own commands for one cluster.
type tools struct {
	jvm       *testenv.Tools
	bootstrap string
}

// tool is the tools within one test. What goes wrong is often reported in a command's
// output alone: the exit code says little.
type tool struct {
	*tools
	t *testing.T
}

func startTools(t *testing.T, bootstrap string) *tools {
	t.Helper()
	return &tools{testenv.StartTools(t), bootstrap}
}

// on returns the tools to a test.
func (k *tools) on(t *testing.T) tool { return tool{k, t} }

// run returns what a command printed to standard output and error. It is given the
// bootstrap servers, unless its arguments say otherwise.
func (k tool) run(stdin, class string, args ...string) string {
	k.t.Helper()
	args = append([]string{"--bootstrap-server", k.bootstrap}, args...)
	if class == loadTool { // it takes the servers as a property
		args[0], args[1] = "--producer-props", "bootstrap.servers="+k.bootstrap
	}
	if class == clusterTool { // its first argument is what to do
		args = append(args[2:3:3], append(args[:2:2], args[3:]...)...)
	}
	out, _ := k.jvm.Run(k.t, stdin, class, args...)
	return out
}

// once runs a command that changes something: its output must have all of the patterns.
func (k tool) once(patterns []string, class string, args ...string) {
	k.t.Helper()
	out := k.run("", class, args...)
	if p := missing(out, patterns); p != "" {
		k.t.Errorf("%s %s: no %q in\n%s", class, strings.Join(args, " "), p, out)
	}
}

// want runs a command that looks until its output has all of the patterns: what
// one broker has received another one may show a moment later.
func (k tool) want(patterns []string, class string, args ...string) string {
	k.t.Helper()
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for begin := time.Now(); ; <-tick.C {
		out := k.run("", class, args...)
		p := missing(out, patterns)
		if p == "" {
			return out
		}
		if time.Since(begin) > patience/4 {
			k.t.Errorf("%s %s: no %q in\n%s", class, strings.Join(args, " "), p, out)
			return out
		}
	}
}

// missing returns the first pattern that the text does not match; "" is none.
func missing(text string, patterns []string) string {
	for _, p := range patterns {
		if !regexp.MustCompile(p).MatchString(text) {
			return p
		}
	}
	return ""
}

// whole returns the number that a pattern's group has.
func whole(t *testing.T, text string) int {
	t.Helper()
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
