package kafka

import (
	"context"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// programSteps is what each program of testdata/clients says it has done.
var programSteps = []string{"create", "acks=0", "acks=1", "acks=all", "idempotent", "consume", "group", "committed", "transactions", "configs", "partitions", "groups", "delete"}

// The same scenario through client libraries of four languages: see
// testdata/clients/README.md.
func TestClientPrograms(t *testing.T) {
	requireOurs(t)
	for _, client := range []string{"sarama", "confluent", "kafkajs", "java"} {
		t.Run(client, func(t *testing.T) {
			t.Parallel()
			argv := testenv.ClientProgram(t, client)
			ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
			defer cancel()
			cmd := exec.CommandContext(ctx, "sh", append([]string{"-c", `exec "$@" "$ZKC_BOOTSTRAP_SERVERS"`, client}, argv...)...)
			if *brokersOf == "ours" {
				cmd.Args = append([]string{program.Path, "dev", "--profile", "3.9", "--"}, cmd.Args...)
				cmd.Path = program.Path
			} else {
				cmd.Env = append(os.Environ(), "ZKC_BOOTSTRAP_SERVERS="+startTarget(t).bootstrap())
			}
			var stderr strings.Builder
			cmd.Stderr = &stderr
			out, err := cmd.Output()
			var done []string
			for _, line := range strings.Split(string(out), "\n") {
				if step, ok := strings.CutPrefix(line, "ok "); ok {
					name, _, _ := strings.Cut(step, " ")
					done = append(done, name)
				}
			}
			if err != nil || !slices.Equal(done, programSteps) {
				lines := strings.Split(stderr.String(), "\n")
				t.Fatalf("%v; it did %v of %v\n%s", err, done, programSteps, strings.Join(lines[max(0, len(lines)-30):], "\n"))
			}
			t.Logf("real: client %s\n%s", client, out)
		})
	}
}
