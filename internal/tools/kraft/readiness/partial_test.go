package readiness

import (
	"maps"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/advicetest"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// partialCase is a cluster with its files, for which some rules have findings.
type partialCase struct {
	name    string
	tree    func() *treetest.Builder
	options Options
}

// partialCases returns the cases that are always tested, and variations, of which a sample is:
// the first for each rule, and every third in a full run.
func partialCases(t *testing.T) (cases, variations []partialCase) {
	t.Chdir(writeTree(t, map[string]string{
		"logs/meta.properties": "broker.id=1", "logs/pay-0/0.log": "", "logs/log-1/0.log": "", "logs/gone-7/0.log": "",
		"ours/meta.properties": "node.id=3000\ncluster.id=" + krafttest.ClusterID, "other/meta.properties": "node.id=3000\ncluster.id=other",
	}))
	var faulty []string // one file for each set of findings; together they cost far less than one by one
	seen := map[string]bool{"": true}
	for _, c := range krafttest.FileCases() {
		if !seen[c.Findings] {
			seen[c.Findings], faulty = true, append(faulty, c.Text)
		}
	}
	cases = []partialCase{
		{"faulty files", krafttest.Base, withFiles(t, faulty...)},
		{"logs without ids", krafttest.Base, withFiles(t, broker("log.dirs=logs"), controller("log.dirs=ours"))},
		{"another cluster's quorum", krafttest.Base, withFiles(t, controller("log.dirs=other"))},
		{"a broker's id under KRaft", func() *treetest.Builder { return underKRaft(krafttest.Base()) }, withFiles(t, controller("node.id=2"))},
		{"a controller without the brokers' login", krafttest.Base, withFiles(t, broker(saslBetweenBrokers...), controller(saslListener...))},
		{"finalizing under KRaft", func() *treetest.Builder { return underKRaft(krafttest.Base()) }, withFiles(t, finalController())},
		{"one state has the highest epoch", func() *treetest.Builder {
			g := krafttest.Named("controller-epoch-missing").Tree()
			g.Set("/brokers/topics/log/partitions/0/state", []byte(`{"controller_epoch":9,"leader":1,"version":1,"leader_epoch":2,"isr":[1,2]}`))
			return g
		}, Options{}},
		{"large payloads", func() *treetest.Builder {
			g := krafttest.Base()
			g.Set(zkpaths.ACLs, make([]byte, maxRequest))
			krafttest.Config(g, zkpaths.TopicConfigPath("log"), "a:b", strings.Repeat("x", maxValue+1))
			return g
		}, Options{}},
	}
	for _, d := range krafttest.Damaged() {
		if isSlow(d) {
			continue
		}
		o := withFiles(t, controller("log.dirs=ours"))
		maps.Copy(o.Files[0].Keys, d.ControllerProperties())
		variations = append(variations, partialCase{d.Name, d.Tree, o})
	}
	o := withFiles(t, controller("log.dirs=ours"))
	for _, p := range krafttest.Payloads() {
		variations = append(variations, partialCase{p.Name, p.Tree, o})
	}
	for _, c := range krafttest.FileCases() {
		variations = append(variations, partialCase{c.Name, krafttest.Base, withFiles(t, broker(), controller(), c.Text)})
	}
	return cases, variations
}

// isSlow reports whether a tree takes too long to check a hundred times. "large payloads" has its findings.
func isSlow(d krafttest.Damage) bool {
	return d.Finding == "znode-near-limit" || d.Finding == "value-too-long"
}

func underKRaft(g *treetest.Builder) *treetest.Builder {
	krafttest.Claim(g, 1)
	g.Set(zkpaths.Migration, krafttest.Migration(20))
	return g
}

func withLostID(g *treetest.Builder) *treetest.Builder {
	g.Topic("other", treetest.IDs{1, 2})
	return g
}

func TestKnowingLessIsNeverMoreDestructive(t *testing.T) {
	found := map[string]bool{}
	cross := func(name string, g *treetest.Builder, o Options, always bool) {
		advise := func(t *testing.T, src zkmeta.Source) []report.Finding {
			r, err := Check(t.Context(), src, o)
			must(t, err)
			return r.Findings
		}
		for _, f := range advise(t, g.Tree) {
			always = always || !found[f.Name]
			found[f.Name] = true
		}
		if always {
			t.Run(name, func(t *testing.T) { advicetest.CheckPartialKnowledge(t, g.Tree, advise) })
		}
	}
	cases, variations := partialCases(t)
	for _, c := range cases {
		cross(c.name, c.tree(), c.options, true)
	}
	for i, c := range variations {
		cross(c.name, c.tree(), c.options, testenv.Full() && i%3 == 0)
	}
	// Both backgrounds make remedies more careful, as long as the check knows of them.
	for _, d := range krafttest.Damaged() {
		if !isSlow(d) && (testenv.Full() || d.Name == "state-cut-off") {
			cross(d.Name+" under KRaft", underKRaft(d.Tree()), Options{}, true)
			cross(d.Name+" with a lost topic id", withLostID(d.Tree()), Options{}, true)
		}
	}
	for _, name := range Names() {
		if !found[name] {
			t.Errorf("no case has the finding %s", name)
		}
	}
}
