package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// These tests hold what scripts for kafka-topics.sh rely on. The suite "apachetools" of the
// system tests compares with that tool itself.

var partitionFilters = []string{"--under-replicated-partitions", "--under-min-isr-partitions", "--at-min-isr-partitions", "--unavailable-partitions"}

// wantLines checks the exit code, and the number of lines on standard output.
func (c *toolCluster) wantLines(line string, code, lines int) {
	c.t.Helper()
	if stdout, stderr, got := c.call(line); got != code || strings.Count(stdout, "\n") != lines {
		c.t.Errorf("%s: exit code %d, want %d and %d lines:\n%s\nstandard error: %s", line, got, code, lines, stdout, stderr)
	}
}

func TestEmptyTablePrintsNothing(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, c *toolCluster) {
		for _, filter := range partitionFilters {
			c.wantLines("topics describe "+filter, 0, 0)
			c.want("topics describe -o json "+filter, 0, `\A\[\]\n`)
		}
		c.wantLines("topics describe --topic nothing --if-exists", 0, 0)
	})
}

func TestFilteredTableThatFailsPrintsALine(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, c *toolCluster) {
		for _, filter := range partitionFilters {
			c.wantLines("topics describe --topic nothing "+filter, 1, 1)
			c.wantLines("topics describe --topic ( "+filter, 2, 1)
			c.wantLines("topics describe --topic nothing -o json "+filter, 1, 0)

			var out strings.Builder
			closed := fmt.Sprintf("127.0.0.1:%d", testenv.FreePort(t))
			streams := &cmdutil.Streams{Out: &out, Err: io.Discard}
			err := execute(t.Context(), []string{"topics", "describe", filter, "--timeout", "100ms", c.way, closed}, streams)
			if cmdutil.ExitCode(err) != 3 || strings.Count(out.String(), "\n") != 1 {
				t.Errorf("%s without a server: %v, and on standard output %q", filter, err, &out)
			}
		}
		c.wantLines("topics describe --topic nothing", 1, 0)
	})
}

func TestFilterKeepsUnreadableTopic(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--zookeeper")
	c.want("zk set --force "+zkpaths.TopicPath("pay")+" garbled", 0, "")
	for _, filter := range partitionFilters {
		c.want("topics describe "+filter, 0, `^pay +- `)
	}
}

// A broker that has just started answers before a controller has told it of any topic.
func TestBrokerWithoutMetadataIsNotAnEmptyCluster(t *testing.T) {
	t.Parallel()
	zk, base := testenv.ZooKeeper(t).Addr(), testenv.FreePort(t)-1
	ctx, cancel := context.WithCancel(t.Context())
	var broker sync.WaitGroup
	defer broker.Wait()
	defer cancel()
	broker.Go(func() {
		_ = run(ctx, strings.Fields(fmt.Sprintf("broker --ids 1 --port-base %d --zookeeper %s", base, zk)), io.Discard) // the wait below fails then
	})
	address := fmt.Sprintf(" --bootstrap-server 127.0.0.1:%d", base+1)
	testenv.Eventually(t, "the broker answers", func() bool {
		return cmdutil.ExitCode(run(ctx, strings.Fields("status --timeout 1s"+address), io.Discard)) != 3
	})
	for _, line := range []string{"topics list", "topics describe --topic pay --if-exists", "topics describe --under-replicated-partitions"} {
		err := run(ctx, strings.Fields(line+address), io.Discard)
		if cmdutil.ExitCode(err) != 1 || !strings.Contains(err.Error(), "has no metadata") {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestDeletionByPatternFails(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, c *toolCluster) {
		for _, word := range []string{"p.*", "pay,other", "other|pay", "p*", "*y", `"pay"`, "(?!__).*"} {
			for _, flags := range []string{"", " --if-exists", " --if-exists --dry-run"} {
				c.want("topics delete --topic "+word+flags, 1, "failed +this command takes names")
			}
		}
		code := map[string]int{"--zookeeper": 1, "--bootstrap-server": 0}[c.way]
		c.want("topics delete --if-exists --topic other-.*", code, `^warning: other-\.\* matches no topic`)
		c.want("topics delete --if-exists --topic *-old", code, `^warning: \*-old matches no topic`)
		c.want("topics list", 0, `\Apay\n\z`)
	})
}

func TestListOfTopicsIsNotSkipped(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, c *toolCluster) {
		for _, command := range []string{"topics list", "topics describe --if-exists"} {
			c.want(command+" --topic other,pay", 1, `try 'other\|pay'`)
			c.wantLines(command+" --topic other,another", 0, 0)
			c.want(command+" --topic pa{1,2}y", 0, "^pay")
		}
	})
}
