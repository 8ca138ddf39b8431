package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// wantFromTree runs commands against a tree. Each must succeed and print its text.
func wantFromTree(t *testing.T, g *treetest.Builder, texts map[string]string) {
	t.Helper()
	address := treetest.Serve(t, g.Tree)
	for line, text := range texts {
		var out strings.Builder
		root := rootCommand()
		root.SetArgs(append(strings.Fields(line), "--zookeeper", address))
		root.SetOut(&out)
		root.SetErr(&out)
		if err := root.ExecuteContext(t.Context()); cmdutil.ExitCode(err) != 0 || !strings.Contains(strings.Join(strings.Fields(out.String()), " "), text) {
			t.Errorf("%s: %v; want %q in:\n%s", line, err, text, &out)
		}
	}
}

func TestBrokersOfHortonworksAreLive(t *testing.T) {
	g := treetest.Healthy()
	for id := kafka.BrokerID(11); id <= 13; id++ {
		g.Set(zkpaths.BrokerPath(id), fmt.Appendf(nil, `{"version":3,"host":null,"port":-1,"jmx_port":-1,"timestamp":"%d","endpoints":["PLAINTEXTSASL://w%d.test:6667"]}`, treetest.Mtime, id))
	}
	wantFromTree(t, g, map[string]string{
		"doctor --confirm 0 --probe=false":                      "0 errors, 0 warnings",
		"status":                                                "w13.test:6667",
		"zk get /brokers/ids/13":                                "broker 13 at PLAINTEXTSASL://w13.test:6667",
		"rehearse stop 13 --probe=false":                        "log-1",
		"reassign generate --topics log --replication-factor 3": `"topic":"log"`,
		"topics create --topic new --partitions 1 --replication-factor 3 --dry-run": "new",
	})
}

func TestObserversOfConfluentAreNotJudged(t *testing.T) {
	g := treetest.Healthy()
	g.State("pay", 0, 11, 11, 12)
	g.State("pay", 1, 12, 12, 13)
	g.Set("/config/topics/pay", zkpaths.EncodeConfig(map[string]string{"confluent.placement.constraints": `{"version":1,"replicas":[{"count":2}],"observers":[{"count":1}]}`}))
	wantFromTree(t, g, map[string]string{
		"doctor --confirm 0 --probe=false":                  "topics with observers (pay)",
		"reassign generate --all-topics --balance replicas": "its topic has observers",
	})
}
