package cli

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/admincmd"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func TestTopicsAsArguments(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, c *toolCluster) {
		c.want("topics create a b --set retention.ms=5 --config segment.ms=9000000 -y", 0, `\Aa  created\nb  created$`)
		c.settle("topics describe a b", `(?s)(retention.ms=5.*segment.ms=9000000.*){2}`)
		c.want("topics alter a --set segment.ms=8000000 --unset retention.ms --dry-run", 0, "^alter topic a segment.ms=8000000 unset=retention.ms$")
		c.want("topics alter a retention.ms=5 --partitions 2", 2, "a setting needs --set")
		c.want("topics alter a --set retention.ms", 2, "give KEY=VALUE")
		c.want("topics alter a --config retention.ms", 1, "no such file; for a topic setting, give --set") // 2 through run
		c.want("topics rm a*", 2, "takes names, not patterns")
		c.want("topics rm", 2, "no topic")
		c.want("topics rm a --topic b -y", 0, `\Ab  marked for deletion\na  marked for deletion$`)
	})
}

func TestUnsetIsCheckedBeforeConnecting(t *testing.T) {
	for want, flags := range map[string][]string{
		"give the key of a setting": {"--unset", ""},
		"without a value":           {"--unset", "retention.ms=1"},
		"both --set and --unset":    {"--set", "retention.ms=1000000", "--unset", " retention.ms"},
	} {
		for _, dryRun := range []string{"false", "rehearse"} {
			args := append([]string{"topics", "alter", "orders", "--zookeeper", "127.0.0.1:0", "--dry-run=" + dryRun}, flags...)
			if err := run(t.Context(), args, io.Discard); cmdutil.ExitCode(err) != 2 || !strings.Contains(err.Error(), want) {
				t.Errorf("%q: %v, want %q", args, err, want)
			}
		}
	}
}

func TestUnsetOfAnUnknownKey(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, c *toolCluster) {
		c.want("topics create a --set retention.ms=5", 0, "created")
		c.settle("topics describe a", "retention.ms=5")
		const typo = "topics alter a --set segment.ms=8000000 --unset retension.ms"
		c.want(typo, 1, `no setting "retension.ms"`)
		c.want(typo+" --dry-run", 1, `no setting "retension.ms"`)
		c.want(typo+" --dry-run=rehearse --zookeeper "+c.ZooKeeper.Connect(), 1, `retension.ms`)
		c.wantSettings("topics/a", "retention.ms=5")
		c.want("topics alter nope --unset retension.ms", 1, "no such topic")
		c.want("topics alter a --unset retention.ms --unset retention.ms", 0, "altered")
		if c.way != "--zookeeper" {
			c.want("topics alter a --delete-config retension.ms", 0, "altered")
			return
		}
		c.want("topics alter a --set retention.ms=5 --delete-config retention.ms", 0, "altered")
		c.want(`zk set /config/topics/a {"version":1,"config":{"vendor.key":"1"}} -y`, 0, "")
		c.want("topics alter a --unset vendor.key", 0, "altered")
		c.wantSettings("topics/a", "")
	})
}

func TestATopicNamedTwiceIsChangedOnce(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, c *toolCluster) {
		c.want("topics create z1 z1", 0, `\Az1  created\n\z`)
		c.settle("topics describe z1", "z1")
		c.want("topics alter z1 --topic z1 --partitions 9", 0, `\Az1  altered\n\z`)
		c.want("topics rm z1 z1", 0, `\Az1  marked for deletion\n\z`)
	})
}

func TestEmptyOutDir(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--zookeeper")
	const generate = "reassign generate pay --broker-list 2,3 "
	c.want(generate+"--out-dir=", 2, "--out-dir is empty")
	c.want(generate+"--out=", 0, "Proposed partition")
	c.want(generate+"--batch 1 --out "+filepath.Join(t.TempDir(), "plan"), 0, "wrote 2 ")
}

func TestTopicsTakeAConfigurationFile(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--zookeeper")
	file := testenv.PropertiesFile(t, "num.partitions=7")
	c.want("topics create seven --config "+file+" --config retention.ms=5", 0, "created")
	c.settle("topics describe seven", `7 partitions.*\n  retention.ms=5`)
}

func TestTopicGlobs(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, c *toolCluster) {
		c.want("topics create log.eu logs", 0, "")
		c.settle("topics ls", "logs")
		for line, want := range map[string]string{
			"ls log*":          `\Alog.eu\nlogs\n\z`,
			"ls p?y [k-m]ogs":  `\Alogs\npay\n\z`,
			"ls z*":            `\Anote: topic z\*: there is no such topic\n\z`,
			"ls pa.*":          `\Anote: .* not regular expressions; try 'pa\*'\n\z`,
			"ls log.*":         `\Alog.eu\nnote: .* try 'log\*'\n\z`,
			"ls log.e*":        `\Alog.eu\n\z`,
			"ls pay|logs":      `\Anote: .* globs such as 'orders\*'`,
			"ls --topic pa*":   `\Anote: .*--topic takes a regular expression`,
			"ls --topic log.*": `\Alog.eu\nlogs\n\z`,
		} {
			c.want("topics "+line, 0, want)
		}
		c.want("topics describe ^pa.+$", 1, `no such topic; .* try 'pa\?\*'`)
		c.want("topics describe [a", 2, "neither a topic nor a pattern")
		c.want("reassign generate pa.* --broker-list 1,2", 1, `try 'pa\*'`)
	})
}

func TestPlanAsArgument(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, c *toolCluster) {
		dir := filepath.Join(t.TempDir(), "plan")
		c.want("reassign generate p* --broker-list 2,3 --throttle 1.5MiB --out-dir "+dir, 0, "wrote 2 ")
		empty := filepath.Join(t.TempDir(), "empty.json")
		if err := os.WriteFile(empty, []byte(`{"version":1,"partitions":[]}`), 0o600); err != nil {
			t.Fatal(err)
		}
		c.fault("pause", 3)
		c.want("reassign execute --throttle 10MB "+dir, 0, "pay-0  started")
		c.settle("reassign ls", `(?s)pay-0.*pay-1`)
		if rates := c.ZooKeeper.Data("/config/brokers/3"); !strings.Contains(rates, `"10000000"`) {
			t.Errorf("the throttles are %s", rates)
		}
		c.want("reassign verify "+dir, 5, "in progress")
		c.want("reassign cancel "+empty, 2, "names no partition")
		c.want("reassign cancel --dry-run "+dir, 0, "cancel pay-0")
	})
}

func TestElectionArguments(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, c *toolCluster) {
		c.want("topics create pay-1 pay-7", 0, "")
		c.settle("topics describe pay-7", `pay-7 +0 +\d`)
		c.want("elect preferred pay pay-0", 0, `\Apay-0  not needed\npay-1  not needed\n\z`)
		c.want("elect preferred pay-7", 0, `\Apay-7-0  not needed\n\z`)
		c.want("elect preferred pay-1", 2, "both a topic and a partition")
		c.want("elect preferred --partition pay-1", 0, `\Apay-1  not needed\n\z`)
		c.want("elect preferred --topic pay-1", 0, `\Apay-1-0  not needed\n\z`)
		c.want("elect preferred nope", 1, "no such topic")
		c.want("elect preferred pay --all", 2, "only one of these")
		c.want("elect preferred pay --partition 0", 2, "such as orders-0")
		c.want("elect preferred --topic pay --partition pay-0", 2, "only one of these flags")
		c.want("elect preferred pay --partition pay-0", 2, "pay selects the whole topic")
		c.want("elect preferred pay-0 --topic pay", 2, "pay selects the whole topic")
		c.want("elect preferred pay-7 --partition pay-0", 0, `\Apay-0 +not needed\npay-7-0 +not needed\n\z`)
		c.want("elect preferred pa*", 2, "neither a topic nor a partition")
	})
}

func TestToolsHelpIsShortAndShowsNoOldSpelling(t *testing.T) {
	for _, group := range admincmd.Commands() {
		eachCommand(group, func(cmd *cobra.Command) {
			page := printedBy(t, strings.Fields(cmd.CommandPath()+" --help")...)
			if n := strings.Count(page, "\n"); n > 60 {
				t.Errorf("%s: %d lines", cmd.CommandPath(), n)
			}
			for _, old := range []string{"--reassignment-json-file", "--all-topic-partitions", "--delete-config", "--out ", "--topics "} {
				if strings.Contains(page, old) {
					t.Errorf("%s shows %s", cmd.CommandPath(), old)
				}
			}
		})
	}
}
