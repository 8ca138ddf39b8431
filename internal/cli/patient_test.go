package cli

import (
	"context"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// patient is an emulated cluster with the topics of treetest.Healthy and a spare broker 14,
// on which the remedies of kraft check run. Those of doctor are proved in internal/tests/remedies.
type patient struct {
	*toolCluster
	t       *testing.T
	session *zkstore.Session
	dir     string   // in which remedies run
	flags   []string // of doctor

	afterwards func() // called after the remedy
}

func admitPatient(t *testing.T) *patient {
	c := zktest.StartCluster(t, zktest.Release("3.9"), zktest.BrokerIDs(11, 12, 13, 14), longSessions, noRebalance)
	session, err := zkstore.Dial(t.Context(), zkstore.Options{Servers: []string{c.ZooKeeper.Connect()}}, func(zkpaths.Notice) {})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = session.Close(context.Background()) })
	p := &patient{&toolCluster{Cluster: c, t: t, way: "--zookeeper"}, t, session, t.TempDir(), []string{znodesOnly, "--zookeeper", c.ZooKeeper.Connect()}, func() {}}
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

const (
	patientLog   = "/brokers/topics/log"
	patientState = patientLog + "/partitions/0/state"
)
