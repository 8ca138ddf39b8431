//go:build linux

package main

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

var program string

func TestMain(m *testing.M) { os.Exit(testenv.RunWithProgram(m, &program)) }

func TestEveryCaseRuns(t *testing.T) {
	testenv.DependOnProgram()
	for _, s := range scripts {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			o := options{program: program, names: "topic-%d"}
			measured := 0
			err := s.play(o, shapes[1], 40, func(step) bool { return true }, func(_ int, c cost) {
				if c[serverMemory] > 0 {
					measured++
				}
			})
			if err != nil || measured != len(s.steps) {
				t.Errorf("measured %d of %d cases: %v", measured, len(s.steps), err)
			}
		})
	}
}

// withoutCase says why a command has no case.
var withoutCase = map[string]string{
	"run":            "dev runs the same controller",
	"broker":         "dev runs the same brokers",
	"zookeeper":      "dev runs the same server",
	"dashboard":      "dev serves the same pages",
	"zk create":      "writes one znode",
	"zk set":         "writes one znode",
	"config show":    "reads no cluster",
	"version":        "reads no cluster",
	"kraft configs":  "reads no cluster",
	"kraft rehearse": "Kafka does the work; BenchmarkRehearse measures it",
	"dev kraft":      "Kafka does the work",
}

func TestEveryCommandHasACaseOrAReason(t *testing.T) {
	var steps []step
	for _, s := range scripts {
		steps = append(steps, s.steps...)
	}
	var visit func(*cobra.Command)
	visit = func(cmd *cobra.Command) {
		name := strings.TrimPrefix(cmd.CommandPath(), "zkcontroller ")
		hasCase := slices.ContainsFunc(steps, func(s step) bool { return strings.HasPrefix(s.name, name+" ") })
		switch {
		case withoutCase[name] != "":
			if hasCase {
				t.Errorf("%s has a case: remove it from withoutCase", name)
			}
		case cmd.HasAvailableSubCommands():
			for _, sub := range cmd.Commands() {
				visit(sub)
			}
		case cmd.IsAvailableCommand() && !hasCase:
			t.Errorf("%s has no case: add one to scripts, or a reason to withoutCase", name)
		}
	}
	visit(cli.Root())
}
