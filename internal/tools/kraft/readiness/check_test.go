package readiness

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/datadriven"

	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writeTree(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, []byte(text), 0o600))
	}
	return dir
}

// withFiles returns options with files named 0.properties, 1.properties and so on.
func withFiles(t *testing.T, texts ...string) Options {
	contents := map[string]string{}
	for i, text := range texts {
		contents[fmt.Sprint(i, ".properties")] = text
	}
	files, skipped, err := ReadFiles(writeTree(t, contents))
	if err != nil || len(skipped) > 0 {
		t.Fatal(err, skipped)
	}
	for _, f := range files {
		f.Path = filepath.Base(f.Path)
	}
	return Options{Files: files}
}

func broker(changes ...string) string { return krafttest.Edit(krafttest.BrokerFile, changes...) }
func controller(changes ...string) string {
	return krafttest.Edit(krafttest.ControllerFile, changes...)
}

// check also asserts what holds for every report.
func check(t *testing.T, src zkmeta.Source, o Options) *Report {
	t.Helper()
	r, err := Check(t.Context(), src, o)
	must(t, err)
	var out strings.Builder
	must(t, r.Print(&out, report.Style{All: true}, 0, "it"))
	must(t, json.NewEncoder(&out).Encode(r))
	for _, secret := range []string{krafttest.Secret, krafttest.EncoderSecret, krafttest.Password, "encryptedPassword", "c2FsdA", "dG9rZW4t", "%!"} {
		if strings.Contains(out.String(), secret) {
			t.Errorf("the report has %q:\n%s", secret, &out)
		}
	}
	for _, f := range r.Findings {
		if len(f.Remedy) == 0 || f.Severity == report.Error && r.Ready {
			t.Errorf("ready %v with %+v", r.Ready, f)
		}
	}
	return r
}

// expect compares the errors and warnings with "SEVERITY NAME, ...".
func expect(t *testing.T, src zkmeta.Source, o Options, want string) *Report {
	t.Helper()
	r := check(t, src, o)
	var got []string
	for _, f := range r.Findings {
		if f.Severity != report.Info {
			got = append(got, string(f.Severity)+" "+f.Name)
		}
	}
	if strings.Join(got, ", ") != want {
		t.Fatalf("want %q, got:\n%s", want, doctor.FormatFindings(r.Findings, report.Style{}))
	}
	return r
}

func expectOmission(t *testing.T, r *Report, finding, because string) {
	t.Helper()
	if !slices.ContainsFunc(r.NotChecked, func(o Omission) bool { return o.Finding == finding && strings.Contains(o.Because, because) }) {
		t.Errorf("not_checked lacks %s because of %q: %v", finding, because, r.NotChecked)
	}
}

func TestBaseTree(t *testing.T) {
	t.Run("M-040 K-026", func(t *testing.T) {
		g := krafttest.Base()
		r := expect(t, g.Tree, Options{}, "")
		if !r.Ready || r.Exit != report.OK || r.Phase != phase.None || len(r.Findings) != 1 || r.Findings[0].Name != "epoch-may-fall-behind" {
			t.Errorf("%+v", r)
		}
		g.Set(zkpaths.ControllerEpoch, []byte("100"))
		if r := check(t, g.Tree, Options{}); len(r.Findings) > 0 {
			t.Errorf("%+v", r.Findings)
		}
	})
}

// TestDamagedTrees has the findings of M-041 to M-054. Their whole text is in testdata/damaged.txt.
func TestDamagedTrees(t *testing.T) {
	texts := map[string]string{}
	for _, d := range krafttest.Damaged() {
		t.Run(d.String(), func(t *testing.T) {
			o := withFiles(t, controller())
			maps.Copy(o.Files[0].Keys, d.ControllerProperties())
			o.Ignore = patterns(t, "epoch-may-fall-behind")
			r := check(t, d.Tree().Tree, o)
			if !slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return f.Name == d.Finding }) {
				t.Errorf("no %s", d.Finding)
			}
			texts[d.Name] = strings.ReplaceAll(doctor.FormatFindings(r.Findings, report.Style{All: true}), "\n\n", "\n") + r.verdict("COMMAND")
		})
	}
	datadriven.RunTest(t, "testdata/damaged.txt", func(t *testing.T, d *datadriven.TestData) string {
		return cmp.Or(texts[krafttest.Named(d.Cmd).Name], d.Expected) // -run may have left it out
	})
}

func TestPayloads(t *testing.T) {
	o := withFiles(t, controller("password.encoder.secret="+krafttest.EncoderSecret, "delegation.token.master.key="+krafttest.Secret))
	for _, p := range krafttest.Payloads() {
		t.Run(p.Name, func(t *testing.T) {
			if p.Finding == "" {
				expect(t, p.Tree().Tree, o, "")
				return
			}
			says := expect(t, p.Tree().Tree, o, "error "+p.Finding).Findings[0].Says
			if p.Outcome != krafttest.Migrates && !strings.Contains(says, string(p.Outcome)) {
				t.Errorf("Kafka %s, but the finding says: %s", p.Outcome, says)
			}
		})
	}
}

// The help is the only list of the findings, so each rule must explain itself there.
func TestHelpExplainsEveryRule(t *testing.T) {
	help := Help()
	for _, r := range rules {
		line := regexp.MustCompile(fmt.Sprintf(`(?m)^  %s +%s +\S`, r.name, r.severity))
		if n := len(line.FindAllString(help, -1)); n != 1 {
			t.Errorf("%s has %d lines with a meaning, want 1", r.name, n)
		}
	}
}

func patterns(t *testing.T, lines string) []doctor.Pattern {
	p, err := doctor.ParsePatterns([]byte(lines), Names()...)
	must(t, err)
	return p
}

func TestDoctorComesFirst(t *testing.T) {
	g := krafttest.Named("acl-malformed").Tree()
	g.State("pay", 0, 1, 1, 2)
	var o Options
	expect(t, g.Tree, o, "error under-replicated, error acl-malformed")
	o.Ignore = patterns(t, "acl-*\nunder-replicated@log-*")
	if r := expect(t, g.Tree, o, "error under-replicated"); r.Exit != report.Findings {
		t.Error(r.Exit)
	}
	o.Ignore = patterns(t, "*@*pay*")
	if r := expect(t, g.Tree, o, ""); r.Ignored != 2 || !r.Ready {
		t.Errorf("%+v", r)
	}
}

func TestElectionWaitsForLostIDs(t *testing.T) {
	g := krafttest.Named("topic-without-id").Tree()
	krafttest.Named("state-missing").Change(g)
	if do := expect(t, g.Tree, Options{}, "error state-made-up, error topic-without-id").Findings[0].Remedy[1].Do; !strings.Contains(do, "BEFORE the election") {
		t.Error(do)
	}
}

func TestElectionUnderRunIsATakeover(t *testing.T) {
	g := treetest.Healthy()
	g.Controller(1000)
	remedy := expect(t, g.Tree, Options{}, "error topic-without-id").Findings[0].Remedy[1]
	if remedy.Run != "" || !strings.Contains(remedy.Do, "--take-over") {
		t.Errorf("%+v", remedy)
	}
}

func TestClusterWithoutTopicIDs(t *testing.T) {
	f := expect(t, treetest.Healthy().Tree, Options{}, "error topic-without-id").Findings[0]
	if f.Count != 2 || !strings.Contains(f.Remedy[1].Do, "2.8") {
		t.Errorf("%+v", f)
	}
}

func TestSecondLook(t *testing.T) {
	g := krafttest.Named("reassignment-running").Tree()
	var o Options
	o.Wait = func(context.Context) error { return nil }
	expect(t, g.Tree, o, "warning reassignment-running")
	o.Wait = func(context.Context) error {
		krafttest.Topic(g, "log", treetest.IDs{1, 3}, treetest.IDs{3, 1})
		g.Topic("without-id-yet", treetest.IDs{1})
		krafttest.Named("left-over-20").Change(g)
		return nil
	}
	expect(t, g.Tree, o, "error migration-left-over")
}

// liveTree is a tree with ACLs, which calls onRead before each read.
type liveTree struct {
	*zkmeta.Tree
	acls   map[string][]zkmeta.ACL
	onRead func() error
}

func (s liveTree) ACL(_ context.Context, path string) ([]zkmeta.ACL, zkpaths.Code, error) {
	if acl, ok := s.acls[path]; ok {
		return acl, zkpaths.OK, nil
	}
	return zkserver.OpenACL(), zkpaths.OK, nil
}

func (s liveTree) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	if s.onRead != nil {
		if err := s.onRead(); err != nil {
			return nil, err
		}
	}
	return s.Tree.Read(ctx, reads)
}

func TestFailedReadIsNeverReady(t *testing.T) {
	for limit := 0; ; limit++ {
		reads := 0
		r, err := Check(t.Context(), liveTree{Tree: krafttest.Base().Tree, onRead: func() error {
			if reads++; reads > limit {
				return io.EOF
			}
			return nil
		}}, Options{})
		if reads <= limit {
			return
		}
		if !errors.Is(err, io.EOF) || r.Ready || r.Complete || r.Exit != report.Unreachable || len(r.NotChecked) != len(rules) {
			t.Fatalf("after %d reads: %v, %+v", limit, err, r)
		}
	}
}

func TestRunningMigrationGetsNoCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := krafttest.Base()
		src := liveTree{Tree: g.Tree, onRead: func() error { g.Set(zkpaths.Migration, krafttest.Migration(20)); return nil }}
		split := expect(t, src, Options{}, "error migration-left-over")

		krafttest.Claim(g, 1)
		g.Delete(zkpaths.BrokerPath(3)) // restarted in KRaft mode
		krafttest.Named("acl-unknown-type").Change(g)
		dual := expect(t, src, Options{}, "warning acl-unknown-type")
		if split.Phase != phase.Split || !strings.HasPrefix(dual.verdict(""), "migrating") {
			t.Error(split.Phase, dual.Phase)
		}
		for _, r := range append(split.Findings[0].Remedy, dual.Findings[0].Remedy...) {
			if r.Run != "" {
				t.Error(r.Run)
			}
		}

		src.onRead = nil
		g.Set(zkpaths.ControllerEpoch, []byte("2"))
		silent := expect(t, src, Options{}, "error kraft-controller-left-over, warning acl-unknown-type")
		order := regexp.MustCompile(`DELETE EVERY TOPIC.*restart it.*delete /migration --if-version.*set /controller_epoch 5.*delete /controller `)
		if remedies := fmt.Sprint(silent.Findings[0].Remedy); !order.MatchString(remedies) {
			t.Errorf("remedies: %s", remedies)
		}
	})
}

func TestSecuredZooKeeper(t *testing.T) {
	const state = "/brokers/topics/pay/partitions/1/state"
	guarded := func(scheme string) liveTree {
		return liveTree{Tree: krafttest.Base().Tree, acls: map[string][]zkmeta.ACL{
			state: {{Perms: zkwire.PermRead, Scheme: "world", ID: "anyone"}, {Perms: zkserver.PermAll, Scheme: scheme, ID: krafttest.Secret}}}}
	}
	t.Run("K-019", func(t *testing.T) {
		if r := expect(t, guarded("sasl"), withFiles(t, controller()), "error no-auth"); r.Findings[0].About != state {
			t.Error(r.Findings[0].About)
		}
		expectOmission(t, expect(t, guarded("sasl"), Options{}, ""), "no-auth", "--controller-properties")
		expectOmission(t, expect(t, guarded("sasl"), withFiles(t, controller("zookeeper.set.acl=true")), ""), "no-auth", "as whom")
		expectOmission(t, expect(t, guarded("ip"), withFiles(t, controller()), ""), "no-auth", "IP addresses")
		expect(t, krafttest.Named("no-auth").Tree().Tree, Options{}, "error no-auth")
	})
	t.Run("users are hidden", func(t *testing.T) {
		g := krafttest.Base()
		g.Put(zkmeta.Znode{Path: zkpaths.ConfigUsers, Code: zkpaths.NoAuth})
		r := expect(t, g.Tree, Options{}, "")
		if expectOmission(t, r, "scram-malformed", "could not read /config/users"); r.Ready || r.Exit != report.Incomplete {
			t.Errorf("%+v", r)
		}
	})
}

// Whatever node is hidden, the report is not ready and blames nothing else.
func TestHiddenNodes(t *testing.T) {
	o := withFiles(t, controller("zookeeper.set.acl=true"))
	for _, path := range append([]string{zkpaths.BrokerIDs, zkpaths.BrokerPath(1), zkpaths.BrokerTopics, zkpaths.TopicPath("pay"), zkpaths.Migration,
		zkpaths.Controller, zkpaths.ControllerEpoch, zkpaths.DeleteTopics, zkpaths.ClusterID, krafttest.UserPath}, rawRoots...) {
		g := krafttest.Base()
		g.Put(zkmeta.Znode{Path: path, Code: zkpaths.NoAuth})
		if r := expect(t, g.Tree, o, ""); r.Exit != report.Incomplete {
			t.Errorf("%s: %s", path, r.Exit)
		}
	}
}

func BenchmarkCheck(b *testing.B) {
	g := krafttest.Large(20, 100_000)
	for b.Loop() {
		if r, err := Check(b.Context(), g.Tree, Options{}); err != nil || !r.Ready {
			b.Fatal(err, r.Findings)
		}
	}
}
