package rehearsal

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

type ids = treetest.IDs

var pay0, log0 = kafka.TopicPartition{Topic: "pay"}, kafka.TopicPartition{Topic: "log"}

type edit = func(*treetest.Builder)

// given returns treetest.Healthy with broker 14 beside it.
func given(edits ...edit) *zkmeta.Tree {
	g := treetest.Healthy()
	g.Broker(14, "d")
	for _, e := range edits {
		e(g)
	}
	return g.Tree
}

func state(tp kafka.TopicPartition, leader kafka.BrokerID, isr ...kafka.BrokerID) edit {
	return func(g *treetest.Builder) { g.State(tp.Topic, tp.Partition, leader, isr...) }
}

func set(path, data string) edit  { return func(g *treetest.Builder) { g.Set(path, []byte(data)) } }
func without(path string) edit    { return func(g *treetest.Builder) { g.Delete(path) } }
func solo(id kafka.BrokerID) edit { return func(g *treetest.Builder) { g.Topic("solo", ids{id}) } }

func denied(path string) edit {
	return func(g *treetest.Builder) { g.Put(zkmeta.Znode{Path: path, Code: zkpaths.NoAuth}) }
}

func configured(entity, key, value string) edit {
	return set("/config/"+entity, string(zkpaths.EncodeConfig(map[string]string{key: value})))
}

// moving has pay-0 on its way from 11,12,13 to 12,13,14.
var moving = set("/brokers/topics/pay", `{"version":2,"partitions":{"0":[12,13,14,11],"1":[12,13,11]},"adding_replicas":{"0":[14]},"removing_replicas":{"0":[11]}}`)

func plan(tp kafka.TopicPartition, to ...kafka.BrokerID) Reassign {
	return Reassign{Moves: []zkpaths.Reassignment{{Partition: tp, Replicas: to}}}
}

func run(t testing.TB, tree *zkmeta.Tree, c Change, o Options) *Report {
	t.Helper()
	if o.Settings.MinISR == 0 {
		o.Settings = DefaultSettings()
	}
	r, err := Run(t.Context(), tree, c, o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// text returns v as JSON without quotation marks.
func text(v any) string {
	data, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return strings.ReplaceAll(string(data), `"`, "")
}

func equal(t *testing.T, want string, values ...any) {
	t.Helper()
	if got := text(values); got != "["+want+"]" {
		t.Errorf("got  %s\nwant [%s]", got, want)
	}
}

// found checks all findings, each given as "severity name objects: part of its text", and the verdict.
func found(t *testing.T, r *Report, want ...string) {
	t.Helper()
	ok, accepted := len(r.Findings) == len(want), true
	for _, w := range want {
		head, says, _ := strings.Cut(w, ": ")
		accepted = accepted && !strings.HasPrefix(w, "error")
		ok = ok && slices.ContainsFunc(r.Findings, func(f report.Finding) bool {
			return fmt.Sprint(f.Severity, " ", f.Name, " ", strings.Join(f.All, ",")) == head && strings.Contains(f.Says, says)
		})
	}
	if !ok || *r.Accepted != accepted || (r.Exit != report.Findings && r.Exit != report.Usage) != accepted {
		t.Errorf("accepted %v, exit %s, findings %s\nwant %q", *r.Accepted, r.Exit, text(r.Findings), want)
	}
}

// changeFunc lets a test act inside a rehearsal.
type changeFunc func(*rehearsal)

func (f changeFunc) rehearse(r *rehearsal) { f(r) }
