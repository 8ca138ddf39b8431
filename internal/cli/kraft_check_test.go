package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func callKRaftCheck(t *testing.T, args ...string) (string, error) {
	var out strings.Builder
	root := rootCommand()
	root.SetArgs(append([]string{"kraft", "check", "--confirm", "1ms"}, args...))
	root.SetOut(&out)
	root.SetErr(io.Discard)
	err := root.ExecuteContext(t.Context())
	return out.String(), err
}

func kraftCheckReport(t *testing.T, args ...string) (r readiness.Report) {
	t.Helper()
	out, err := callKRaftCheck(t, append(args, "-o", "json")...)
	if json.Unmarshal([]byte(out), &r) != nil || r.Exit.Code() != cmdutil.ExitCode(err) || r.Report != "kraft-check" {
		t.Fatalf("exit code %d, %v:\n%s", cmdutil.ExitCode(err), err, out)
	}
	return r
}

func saveForCheck(t *testing.T, path, text string) string {
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestKRaftCheckEnds(t *testing.T) {
	t.Parallel()
	tap := treetest.NewTap(t, treetest.Serve(t, treetest.Below("/k", krafttest.Base().Tree)))
	dir := t.TempDir()
	saveForCheck(t, dir+"/b", krafttest.Edit(krafttest.BrokerFile, "log.dirs=a,b"))
	saveForCheck(t, dir+"/c", krafttest.Edit(krafttest.ControllerFile, "zookeeper.connect=127.0.0.1:2181/k"))
	fill := strings.NewReplacer("$ZK", tap.Addr, "$DIR", dir).Replace
	for _, c := range []struct {
		name, flags string
		code        int
		want        string // in the last line or the error
	}{
		{"M-040", "--controller-properties $DIR/c", 0, "ready: as far as checked, which excludes the brokers' settings; rehearse it with zkcontroller kraft rehearse --kafka DIR --zookeeper $ZK/k --controller-properties $DIR/c"},
		{"warning", "--server-properties $DIR/b", 0, "rehearse --kafka DIR --zookeeper $ZK/k --server-properties $DIR/b"},
		{"threshold", "--server-properties $DIR/b --fail-on warning", 1, "not ready: 0 errors, 1 warning"},
		{"error", "--server-properties $DIR/b --metadata-version 3.8", 1, "not ready: 1 error, 1 warning"},
		{"never", "--metadata-version 3.5 --fail-on never", 0, "not ready: 1 error"},
		{"ignored", "--metadata-version 3.5 --ignore version-mismatch", 0, "rehearse --kafka DIR --zookeeper $ZK/k --metadata-version 3.5 --ignore version-mismatch"},
		{"no chroot", "--zookeeper $ZK", 3, "not ready: 1 error"},
		{"unknown finding", "--ignore nonsense", 2, "no finding"},
		{"bad version", "--metadata-version 4.0", 2, "up to 3.9"},
		{"missing file", "--server-properties $DIR/x", 2, "$DIR/x"},
		{"wildcard", "--server-properties $DIR/b $DIR/c", 2, "repeat the flag"},
		{"no controller", "--controller-properties $DIR/b", 2, "process.roles"},
	} {
		t.Run(c.name, func(t *testing.T) {
			out, err := callKRaftCheck(t, strings.Fields(fill("--probe=false --zookeeper $ZK/k "+c.flags))...)
			last := out[strings.LastIndex(strings.TrimSpace(out), "\n")+1:]
			if cmdutil.ExitCode(err) != c.code || !strings.Contains(fmt.Sprint(last, err), fill(c.want)) {
				t.Errorf("exit code %d, %v:\n%s", cmdutil.ExitCode(err), err, out)
			}
		})
	}
	if ops := tap.Take(); ops[zkwire.OpCreate]+ops[zkwire.OpSetData]+ops[zkwire.OpDelete]+ops[zkwire.OpMulti] > 0 || ops[zkwire.OpGetACL] == 0 {
		t.Errorf("requests by opcode: %v", ops)
	}
}

func TestKRaftCheckSaysWhatItLacks(t *testing.T) {
	t.Parallel()
	lacks := func(t *testing.T, r readiness.Report, rows ...int) {
		t.Helper()
		for i, name := range readiness.Names() {
			row := i + 1
			want := slices.Contains(rows, row) || 30 <= row && row != 44 // those about files
			if got := slices.ContainsFunc(r.NotChecked, func(o readiness.Omission) bool { return o.Finding == name }); got != want {
				t.Errorf("%s in not_checked: %v, want %v", name, got, want)
			}
		}
	}
	t.Run("M-052 no files", func(t *testing.T) {
		lacks(t, kraftCheckReport(t, znodesOnly, "--zookeeper", treetest.Serve(t, krafttest.Base().Tree)))
	})
	for damage, exit := range map[string]report.Exit{"scram-malformed": report.OK, "left-over-20": report.Findings} {
		t.Run("M-052 snapshot "+damage, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "tree.jsonl")
			if err := snapshot.Save(t.Context(), file, krafttest.Named(damage).Tree().Tree, snapshot.Header{}); err != nil {
				t.Fatal(err)
			}
			r := kraftCheckReport(t, "--snapshot", file)
			if lacks(t, r, 10, 11, 12, 13, 14, 16, 17, 19, 25, 44); r.Exit != exit || r.Findings[0].Remedy[0].Run != "" {
				t.Errorf("%+v", r)
			}
		})
	}
}

func TestKRaftCheckAsksTheBrokers(t *testing.T) {
	t.Parallel()
	c := zktest.StartCluster(t, zktest.Release("3.9"), zktest.Brokers(1), longSessions)
	file := saveForCheck(t, t.TempDir()+"/c", krafttest.Edit(krafttest.ControllerFile, "num.partitions=6", "zookeeper.connect="+c.ZooKeeper.Connect()))
	for _, ask := range []string{"--probe", "--bootstrap-server=" + c.BootstrapServers()} {
		args := []string{"--zookeeper", c.ZooKeeper.Connect(), "--controller-properties", file, "--timeout", "10m", ask}
		r := kraftCheckReport(t, args...)
		if f := r.Findings[0]; r.Ready || f.Name != "setting-differs" || !strings.Contains(f.Says, "it is 1 in broker ") {
			t.Errorf("%s: %+v", ask, r.Findings)
		}
		if out, err := callKRaftCheck(t, append(args, "--ignore", "setting-differs@num.partitions", "--fail-on", "warning")...); err != nil || strings.Contains(out, "excludes") {
			t.Errorf("%s: %v\n%s", ask, err, out)
		}
	}
}

func TestKRaftCheckProbesByDefault(t *testing.T) {
	t.Parallel()
	c := zktest.StartCluster(t, zktest.Release("3.5"), zktest.Brokers(2), longSessions)
	check := "kraft check --confirm 0 --timeout 10m --zookeeper " + c.ZooKeeper.Connect()
	expectTool(t, check, 1, `3\.5(?s:.*)\nnot ready: `)
	expectTool(t, check+" --probe=false", 0, `\nready: as far as checked`)
}

func TestKRaftCheckWhileBrokersRestart(t *testing.T) {
	t.Parallel()
	c := zktest.StartCluster(t, zktest.Release("3.9"), zktest.Brokers(2), longSessions)
	for _, id := range []kafka.BrokerID{2, 1} {
		if err := c.Kill(t.Context(), id); err != nil {
			t.Fatal(err)
		}
		args := []string{"--timeout", "10m", "--zookeeper", c.ZooKeeper.Connect()}
		testenv.Eventually(t, "the brokers' answers change no verdict", func() bool {
			asked, unasked := kraftCheckReport(t, args...), kraftCheckReport(t, append(args, znodesOnly)...)
			return asked.Exit == unasked.Exit && asked.Ready == unasked.Ready
		})
	}
}

// The brokers are registered, but refuse connections, as they do to a host that reaches only ZooKeeper.
func TestKRaftCheckWithoutAnyAnswer(t *testing.T) {
	t.Parallel()
	c := zktest.StartCluster(t, zktest.Release("3.9"), zktest.Brokers(2), longSessions)
	if err := errors.Join(c.Crash(t.Context(), 1), c.Crash(t.Context(), 2)); err != nil {
		t.Fatal(err)
	}
	check := "kraft check --confirm 0 --timeout 10m --zookeeper " + c.ZooKeeper.Connect()
	expectTool(t, check, 5, `--probe=false(?s:.*)\nnot ready: no broker could be asked`)
	expectTool(t, check+" --probe=false", 0, `\nready: as far as checked`)
}

// cure passes the first remedy that writes to a shell, for each finding of that name,
// and waits until the cluster is ready. For a takeover, it deletes /controller.
func (p *patient) cure(name string) {
	isNamed := func(f report.Finding) bool { return f.Name == name }
	zooKeeper := p.flags[slices.Index(p.flags, "--zookeeper")+1]
	takeover := report.Command("zk", "delete", zkpaths.Controller, "--zookeeper", zooKeeper) + "\n"
	script := ""
	for _, f := range kraftCheckReport(p.t, p.flags...).Findings {
		begun, ending := false, ""
		for _, step := range f.Remedy {
			if !isNamed(f) || begun && step.Do != "" {
				break
			}
			if strings.HasPrefix(step.Do, "print") {
				continue
			}
			if strings.Contains(step.Do, "--take-over") {
				begun, ending = true, takeover
			}
			if step.Run != "" {
				script, begun = script+step.Run+"\n", true
			}
		}
		script += ending
	}
	sh := testenv.Command(p.t.Context(), "sh", "-exc", script)
	sh.Dir, sh.Env = p.dir, append(os.Environ(), "GORACE=atexit_sleep_ms=0")
	if out, err := sh.CombinedOutput(); err != nil || script == "" || strings.Contains(string(out), krafttest.Secret) {
		p.t.Fatalf("%v:\n%s\n%.3000s", err, script, out)
	}
	for tick, deadline := time.Tick(20*time.Millisecond), time.Now().Add(time.Minute); ; <-tick {
		if r := kraftCheckReport(p.t, append(p.flags, "--confirm=0")...); r.Ready && !slices.ContainsFunc(r.Findings, isNamed) {
			return
		} else if time.Now().After(deadline) {
			p.t.Fatalf("after\n%s%+v", script, r.Findings)
		}
	}
}

func TestKRaftCheckRemedies(t *testing.T) {
	t.Parallel()
	served := func(t *testing.T, g *treetest.Builder) *patient {
		t.Parallel()
		return &patient{t: t, dir: t.TempDir(), flags: []string{znodesOnly, "--zookeeper", treetest.Serve(t, g.Tree)}}
	}
	for name := range strings.FieldsSeq(`left-over-20 migration-null invalid-broker-id quota-malformed quota-unknown-key scram-malformed acl-malformed
		acl-unknown-type config-of-no-broker producer-ids-malformed request-left-over value-too-long`) {
		d := krafttest.Named(name)
		t.Run(d.String(), func(t *testing.T) { served(t, d.Tree()).cure(d.Finding) })
	}
	t.Run("K-010 after the controller died of it", func(t *testing.T) {
		g := krafttest.Named("quota-malformed").Tree()
		krafttest.Claim(g, 1)
		g.Set(zkpaths.Migration, krafttest.Migration(-1))
		p := served(t, g)
		p.flags = append(p.flags, "--ignore", "kraft-controller-left-over")
		p.cure("quota-malformed")
	})
	for name, damage := range kraftAilments {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := admitPatient(t)
			// The election that ends these repairs is advised only once the brokers have said what they have.
			if slices.Contains([]string{"topic-unreadable", "duplicate-topic-id", "empty-replicas"}, strings.Fields(name)[1]) {
				p.flags = append(p.flags, "--probe")
			}
			damage(p)
			p.cure(strings.Fields(name)[1])
			p.afterwards()
		})
	}
}

// keeps makes sure that a znode matches after the remedy.
func (p *patient) keeps(path, text string) {
	p.afterwards = func() {
		if got := p.ZooKeeper.Data(path); !strings.Contains(got, text) {
			p.t.Errorf("%s has %s, want %s", path, got, text)
		}
	}
}

// kraftAilments are cured with the help of a controller, or must leave something as it is.
var kraftAilments = map[string]func(*patient){
	"K-003 topic-without-id": func(p *patient) {
		topic, _ := zkpaths.DecodeTopic("log", []byte(p.ZooKeeper.Data(patientLog)))
		saveForCheck(p.t, p.dir+"/log-0/partition.metadata", "version: 0\ntopic_id: "+topic.ID.String())
		p.keeps(patientLog, topic.ID.String())
		p.hang()
		topic.Version = 2
		p.put(patientLog, string(zkpaths.EncodeTopic(topic)))
	},
	"K-004 topic-unreadable":           func(p *patient) { p.hang(); p.replace(patientLog, `\[11,`, `["11",`) },
	"K-005 replica-on-missing-broker":  func(p *patient) { p.kill(13) },
	"K-007 controller-epoch-missing":   func(p *patient) { p.hang(); p.remove(zkpaths.ControllerEpoch) },
	"K-008 duplicate-topic-id":         func(p *patient) { p.hang(); p.put("/brokers/topics/copy", p.ZooKeeper.Data(patientLog)) },
	"K-009 empty-replicas":             func(p *patient) { p.hang(); p.replace(patientLog, `\[11,12\]`, "[]") },
	"K-020 state-made-up missing":      func(p *patient) { p.hang(); p.remove(patientState) },
	"K-020 state-made-up cut off":      func(p *patient) { p.hang(); p.put(patientState, `{"lea`) },
	"K-028 kraft-controller-left-over": func(p *patient) { p.usurp(zkpaths.Create, zkpaths.ControllerNode{Broker: 3000, KRaftEpoch: 5}) },
	"K-029 config-malformed":           func(p *patient) { p.put("/config/topics/log", "retention.ms=1") },
	"K-011 quota-unknown-key": func(p *patient) {
		const path, credential = "/config/users/<default>", `"SCRAM-SHA-256":"salt=,stored_key=,server_key=` + krafttest.Secret + `,iterations=4096"`
		p.put(path, `{"version":1,"config":{"a.b":"1",`+credential+`, "c": "x,y"}}`)
		p.keeps(path, "{"+credential+"}")
	},
}
