package cli

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// patient is an emulated cluster with the topics of spec/operator.md §1.4 and a spare broker 14.
type patient struct {
	*toolCluster
	t       *testing.T
	session *zkstore.Session
	dir     string   // in which remedies run
	flags   []string // of doctor

	afterwards func() // called after the remedy
}

func admitPatient(t *testing.T) *patient {
	c := zktest.StartCluster(t, zktest.Release("3.9"), zktest.BrokerIDs(11, 12, 13, 14), longSessions)
	session, err := zkstore.Dial(t.Context(), zkstore.Options{Servers: []string{c.ZooKeeper.Connect()}}, func(zkpaths.Notice) {})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = session.Close(context.Background()) })
	p := &patient{&toolCluster{Cluster: c, t: t, way: "--zookeeper"}, t, session, t.TempDir(), []string{"--zookeeper", c.ZooKeeper.Connect()}, func() {}}
	p.topic("pay", "11:12:13,12:13:11")
	p.topic("log", "11:12,13:11")
	return p
}

func (p *patient) topic(name, assignment string) {
	p.want("topics create --topic "+name+" --replica-assignment "+assignment, 0, "created")
	p.settle("topics describe", name+` +0 +1\d `)
}

func (p *patient) write(writes ...zkpaths.Write) {
	if out, err := p.session.Transact(p.t.Context(), writes); err != nil || !out[0].OK() {
		p.t.Fatalf("%s: %v %v", writes[0].Path, out, err)
	}
}

func (p *patient) put(path, data string) {
	op := zkpaths.Create
	if p.ZooKeeper.Exists(path) {
		op = zkpaths.Set
	}
	p.write(zkpaths.Write{Op: op, Path: path, Data: []byte(data), Version: zkpaths.AnyVersion})
}

func (p *patient) replace(path, pattern, with string) {
	p.put(path, regexp.MustCompile(pattern).ReplaceAllString(p.ZooKeeper.Data(path), with))
}

func (p *patient) remove(path string) {
	p.write(zkpaths.Write{Op: zkpaths.Delete, Path: path, Version: zkpaths.AnyVersion})
}

// usurp replaces the controller with one that does nothing, and fences the old one.
func (p *patient) usurp(op zkpaths.WriteOp, node zkpaths.ControllerNode) {
	p.write(zkpaths.Write{Op: zkpaths.Delete, Path: zkpaths.Controller, Version: zkpaths.AnyVersion},
		zkpaths.Write{Op: op, Path: zkpaths.Controller, Data: zkpaths.EncodeController(node)},
		zkpaths.Write{Op: zkpaths.Set, Path: zkpaths.ControllerEpoch, Data: zkpaths.EncodeEpoch(p.ControllerEpoch()), Version: zkpaths.AnyVersion})
}

// hang keeps the controller from repairing the damage that follows.
func (p *patient) hang() {
	p.usurp(zkpaths.CreateEphemeral, zkpaths.ControllerNode{Version: 1, Broker: 500})
}

func (p *patient) kill(id kafka.BrokerID) {
	p.fault("kill", id)
	p.settle("topics describe", "")
	p.await("the failover", func(r doctor.Report) bool {
		return !slices.Contains(r.BrokersRead, id) && findingNamed(r, "election-overdue") == nil && (id == 14 || r.UnderReplicatedBecauseOf[id] > 0)
	})
}

func (p *patient) ask(replicas string) {
	p.put(zkpaths.ReassignPartitions, `{"version":1,"partitions":[{"topic":"log","partition":0,"replicas":`+replicas+`}]}`)
}

func (p *patient) snapshot() {
	file := filepath.Join(p.dir, "before.jsonl")
	p.want("snapshot save "+file, 0, "")
	p.flags = append(p.flags, "--since", file)
}

func (p *patient) await(what string, ok func(doctor.Report) bool) doctor.Report {
	p.t.Helper()
	tick := time.Tick(20 * time.Millisecond)
	for deadline := time.Now().Add(time.Minute); ; <-tick {
		if r := doctorReport(p.t, p.flags...); ok(r) {
			return r
		}
		if time.Now().After(deadline) {
			out, _ := callDoctor(p.t.Context(), append(p.flags, "--all")...)
			p.t.Fatalf("still waiting for %s:\n%.4000s", what, out)
		}
	}
}

func findingNamed(r doctor.Report, name string) *report.Finding {
	if i := slices.IndexFunc(r.Findings, func(f report.Finding) bool { return f.Name == name }); i >= 0 {
		return &r.Findings[i]
	}
	return nil
}

// treat passes the first remedy that has commands to a shell. Each must exit with code.
func (p *patient) treat(finding string, code int) {
	f := findingNamed(p.await(finding, func(r doctor.Report) bool { return findingNamed(r, finding) != nil }), finding)
	ran := false
	for _, step := range f.Remedy {
		if ran && step.Do != "" {
			break
		}
		if step.Run == "" {
			continue
		}
		ctx, cancel := context.WithTimeout(p.t.Context(), time.Minute)
		sh := exec.CommandContext(ctx, "sh")
		sh.Stdin, sh.Dir, sh.WaitDelay = strings.NewReader(step.Run), p.dir, time.Second
		sh.Env = append(os.Environ(), "GORACE=atexit_sleep_ms=0")
		out, err := sh.CombinedOutput()
		cancel()
		p.t.Logf("$ %.400s\n%.1500s", step.Run, out)
		if sh.ProcessState.ExitCode() != code {
			p.t.Fatalf("want exit code %d: %v", code, err)
		}
		ran = true
	}
	if !ran {
		p.t.Fatalf("no command: %+v", f)
	}
}

const (
	patientLog   = "/brokers/topics/log"
	patientState = patientLog + "/partitions/0/state"
)

var ailments = []struct {
	row, finding string
	damage       func(p *patient)
}{
	{"D-002", "broker-down", func(p *patient) { p.kill(13) }},
	{"D-003", "offline-partition", func(p *patient) { p.topic("solo", "13,13,12"); p.kill(13); p.treat("broker-down", 0) }},
	{"unclean", "offline-partition", func(p *patient) { p.strand("14:13") }},
	{"several unclean", "offline-partition", func(p *patient) { p.strand("14:13,14:13") }},
	{"D-005", "no-leader-yet", func(p *patient) {
		p.put("/brokers/topics/load", `{"partitions":{"0":[19]},"topic_id":"AAECAwQFBgcICQoLDA0ODw"}`)
	}},
	{"D-006", "election-overdue", func(p *patient) { p.hang(); p.put("/brokers/topics/load", `{"partitions":{"0":[12]}}`) }},
	{"D-007", "election-overdue", func(p *patient) { p.hang(); p.fault("kill", 13) }},
	{"D-008", "unknown-broker", func(p *patient) {
		p.put("/brokers/topics/load", `{"partitions":{"0":[11,19]}}`)
		p.settle("topics describe", `load +0 +11 `)
	}},
	{"D-010", "under-replicated", func(p *patient) { p.hang(); p.replace(patientState, `"leader_epoch":0(.*),12`, `"leader_epoch":1$1`) }},
	{"D-011", "broker-without-replicas", func(p *patient) {}},
	{"D-013", "stuck-reassignment", func(p *patient) {
		p.ask("[11,19]")
		p.settle("topics describe", "11,19,12")
		p.remove(zkpaths.ReassignPartitions)
	}},
	{"D-014", "stuck-reassignment", func(p *patient) { p.hang(); p.ask("[11,19]") }},
	{"D-014 begun", "stuck-reassignment", func(p *patient) { p.ask("[11,19]"); p.settle("topics describe", "11,19,12") }},
	{"D-015", "request-ignored", func(p *patient) { p.hang(); p.ask("[12,13]") }},
	{"log_dirs", "request-ignored", func(p *patient) { p.hang(); p.ask(`[12,13],"log_dirs":["any","any"]`) }},
	{"D-016", "nothing-to-do", func(p *patient) { p.hang(); p.ask(`[11,12]},{"topic":"gone","partition":4,"replicas":[11]`) }},
	{"D-017", "invalid-json", func(p *patient) { p.ask("[") }},
	{"D-018", "deletion-waits", func(p *patient) { p.kill(13); p.put("/admin/delete_topics/log", "") }},
	{"a marker", "deletion-during-move", func(p *patient) {
		p.hang()
		p.replace(patientLog, `"0":.11,12.(.*)"adding_replicas":{}`, `"0":[11,12,14]${1}"adding_replicas":{"0":[14]}`)
		p.put("/admin/delete_topics/log", "")
	}},
	{"D-019", "deletion-without-topic", func(p *patient) { p.hang(); p.put("/admin/delete_topics/ghost", "") }},
	{"D-020", "config-without-topic", func(p *patient) { p.put("/config/topics/it's gone", "{}") }},
	{"D-021", "partition-gap", func(p *patient) { p.hang(); p.replace(patientLog, `"1":`, `"2":`) }},
	{"D-022", "partition-0-missing", func(p *patient) { p.hang(); p.replace(patientLog, `"0":.11,12.,`, "") }},
	{"D-023", "topic-without-data", func(p *patient) { p.snapshot(); p.hang(); p.put(patientLog, "") }},
	{"no partitions", "topic-without-data", func(p *patient) { p.put("/brokers/topics/void", "") }},
	{"D-024", "invalid-json", func(p *patient) { p.snapshot(); p.hang(); p.put(patientLog, "{") }},
	{"D-027", "invalid-broker-id", func(p *patient) { p.put("/brokers/ids/x1", "") }},
	{"D-030", "isr-outside-assignment", func(p *patient) { p.replace(patientState, "11,12", "11,12,13") }},
	{"D-031", "leader-outside-isr", func(p *patient) { p.replace(patientState, `"leader":11(.*),12`, `"leader":12$1`) }},
	{"D-032", "controller-epoch-behind", func(p *patient) { p.replace(patientState, `"controller_epoch":\d+`, `"controller_epoch":9`) }},
	{"D-033", "controller-epoch-missing", func(p *patient) { p.hang(); p.remove(zkpaths.ControllerEpoch) }},
	{"D-034", "kraft-controller", func(p *patient) {
		p.usurp(zkpaths.Create, zkpaths.ControllerNode{Broker: 500, KRaftEpoch: 4})
		p.put(zkpaths.Migration, string(zkpaths.EncodeMigration(zkpaths.MigrationState{})))
	}},
	{"D-035", "throttle-left-over", func(p *patient) {
		p.put("/config/brokers/12", `{"config":{"leader.replication.throttled.rate":"1000"}}`)
	}},
	{"of a topic", "throttle-left-over", func(p *patient) {
		p.put("/config/topics/pay", `{"config":{"leader.replication.throttled.replicas":"*"}}`)
	}},
	{"D-038", "illegal-topic-name", func(p *patient) { p.put("/brokers/topics/new topic", `{"partitions":{"0":[11,12]}}`) }},
	{"D-039", "broker-down", func(p *patient) { p.put("/config/topics/pay", `{"config":{"min.insync.replicas":"3"}}`); p.kill(13) }},
	{"D-040", "min-isr-unreachable", func(p *patient) { p.put("/config/topics/log", `{"config":{"min.insync.replicas":"3"}}`) }},
	{"D-041", "mixed-replication-factor", func(p *patient) { p.ask("[11]"); p.settle("status", "reassignments +0") }},
	{"D-042", "duplicate-replica", func(p *patient) { p.hang(); p.replace(patientLog, "11,12", "11,11") }},
	{"D-043", "empty-replicas", func(p *patient) { p.hang(); p.replace(patientLog, "11,12", "") }},
	{"D-045", "state-without-partition", func(p *patient) {
		p.put(patientLog+"/partitions/7", "")
		p.put(patientLog+"/partitions/7/state", p.ZooKeeper.Data(patientState))
	}},
	{"D-047", "election-left-over", func(p *patient) {
		p.hang()
		p.put(zkpaths.PreferredElection, `{"partitions":[{"topic":"pay","partition":0}]}`)
	}},
	{"D-048", "leaders-unbalanced", func(p *patient) {
		p.hang() // or automatic balancing might come first
		p.replace(patientLog, "11,12", "12,11")
		p.afterwards = func() { p.want("status", 0, "elections +1: log-0"); p.remove(zkpaths.Controller) }
	}},
	{"D-055", "persistent-registration", func(p *patient) {
		data := p.ZooKeeper.Data("/brokers/ids/14")
		p.kill(14)
		p.put("/brokers/ids/14", data)
	}},
	{"D-056", "stale-controller", func(p *patient) {
		p.kill(14)
		p.usurp(zkpaths.CreateEphemeral, zkpaths.ControllerNode{Version: 1, Broker: 14})
		p.fault("restart", 14)
	}},
	{"D-057", "cluster-id-missing", func(p *patient) {
		p.remove(zkpaths.ClusterID)
		if err := os.WriteFile(filepath.Join(p.dir, "meta.properties"), []byte("version=0\r\ncluster.id=a-b_C\r\n"), 0o600); err != nil {
			p.t.Fatal(err)
		}
	}},
	{"D-058", "topic-id-lost", func(p *patient) { p.snapshot(); p.hang(); p.replace(patientLog, `,"topic_id":"[^"]*"`, "") }},
	{"D-059", "duplicate-topic-id", func(p *patient) { p.hang(); p.put("/brokers/topics/copy", p.ZooKeeper.Data(patientLog)) }},
	{"D-061", "one-rack", func(p *patient) {
		for id, rack := range map[kafka.BrokerID]string{11: "a", 12: "b", 13: "a", 14: "b"} {
			p.replace(zkpaths.BrokerPath(id), `^\{`, `{"rack":"`+rack+`",`)
		}
	}},
	{"D-062", "single-replica", func(p *patient) { p.topic("solo", "12") }},
	{"D-072", "wrong-type", func(p *patient) { p.replace(patientState, `"leader":11`, `"leader":"11"`) }},
	{"too long for an argument", "wrong-type", func(p *patient) {
		p.replace(patientState, `"leader":11`, `"note":"`+strings.Repeat("x", 140_000)+`","leader":"11"`)
	}},
}

// strand creates a topic whose only live replica is out of sync.
func (p *patient) strand(assignment string) {
	p.topic("far", assignment)
	p.kill(13)
	p.kill(14)
	p.fault("restart", 13)
	p.await("broker 13", func(r doctor.Report) bool { return len(r.UnderReplicated) == 0 })
	p.settle("topics describe", "")
}

// A remedy must end its finding and leave no error, except that a broker stays down.
func TestDoctorRemedies(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a cluster for each remedy")
	}
	for _, a := range ailments {
		t.Run("D-070 "+a.row+" "+a.finding, func(t *testing.T) {
			t.Parallel()
			p := admitPatient(t)
			a.damage(p)
			p.treat(a.finding, 0)
			p.afterwards()
			p.await("the recovery", func(r doctor.Report) bool {
				return len(r.Deleting)+len(r.Reassigning) == 0 && !slices.ContainsFunc(r.Findings, func(f report.Finding) bool {
					return f.Name == a.finding || f.Severity == report.Error && f.Name != "broker-down" && f.Name != "unknown-broker"
				})
			})
		})
	}
}

// These commands only show something, so their findings stay.
func TestDoctorRemediesThatInspect(t *testing.T) {
	t.Parallel()
	p := admitPatient(t)
	p.hang()
	for partition, isr := range map[string]string{"pay/partitions/0": "11", "pay/partitions/1": "12,13", "log/partitions/0": "11", "log/partitions/1": "13"} {
		p.replace("/brokers/topics/"+partition+"/state", `\[.*\]`, "["+isr+"]")
	}
	p.treat("isolated-broker", 1) // D-009: the rehearsal advises against stopping it
	p.replace(patientState, "}", `,"leader_recovery_state":1}`)
	p.treat("leader-recovering", 0) // D-044
	p.replace(patientState, "isr", "x")
	p.treat("missing-field", 0) // D-025
}
