package rehearsal

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftprocess"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// reading returns a trial that has read the tree.
func reading(t *testing.T, tree *zkmeta.Tree) *Trial {
	t.Helper()
	port, err := net.Listen("tcp", loopback+":0")
	if err != nil {
		t.Fatal(err)
	}
	trial := &Trial{report: newReport(""), zkPort: port}
	t.Cleanup(func() {
		for _, undo := range trial.cleanup {
			undo()
		}
		port.Close()
	})
	if err := trial.Read(t.Context(), tree, tree, readiness.Options{}); err != nil {
		t.Fatal(err)
	}
	return trial
}

func TestCopyKeepsPermissions(t *testing.T) {
	trial := reading(t, krafttest.Base().Tree)
	trial.original.perms = map[string]int32{zkpaths.ControllerEpoch: zkserver.PermRead, zkpaths.TopicPath("log"): 0, "/gone": 0}
	if _, err := trial.copy(t.Context()); err != nil {
		t.Fatal(err)
	}
	trial.zk.Look(func(tree *zkserver.Tree) {
		tree.AddSession(2)
		for p, want := range map[string]zkserver.Code{zkpaths.ControllerEpoch: zkserver.NoAuth, zkpaths.TopicPath("pay"): zkserver.OK} {
			op := zkserver.Op{Kind: zkserver.OpSet, Path: p, Version: zkserver.AnyVersion}
			if got := tree.Write(zkserver.Who{Session: 2}, 0, op).Ops[0].Code; got != want {
				t.Errorf("set %s: %v, want %v", p, got, want)
			}
		}
	})
}

func TestSlowIsNotStuck(t *testing.T) {
	const fault = "Encountered zk migration fault"
	for _, c := range []struct {
		entry  kraftprocess.Entry
		waited time.Duration
		stuck  bool
	}{
		{kraftprocess.Entry{State: kraftprocess.DualWrite, Level: "ERROR", Message: "a heartbeat timed out"}, time.Hour, false},
		{kraftprocess.Entry{State: kraftprocess.WaitForBrokers, Message: fault}, time.Hour, false},
		{kraftprocess.Entry{State: kraftprocess.DualWrite, Message: fault}, time.Second, false},
		{kraftprocess.Entry{State: kraftprocess.DualWrite, Message: fault}, time.Hour, true},
		{kraftprocess.Entry{State: kraftprocess.DualWrite, Logger: "ClientCnxn", Message: "Closing socket connection"}, time.Hour, true},
	} {
		if _, got := abandonedWrite(kraftprocess.Status{State: kraftprocess.DualWrite, Entries: []kraftprocess.Entry{c.entry}}, c.waited); got != c.stuck {
			t.Errorf("%q in %s after %v: stuck is %v", c.entry, c.entry.State, c.waited, got)
		}
	}
}

func TestDeathFailsAStepThatDoesNotWait(t *testing.T) {
	trial, java := reading(t, krafttest.Base().Tree), filepath.Join(t.TempDir(), "java")
	const script = "#!/bin/sh\necho '[2025-01-01] INFO Server: Kafka Server started'\necho 'Too many open files'\n"
	err := os.WriteFile(java, []byte(script), 0o700)
	if err == nil {
		trial.kraft, err = kraftprocess.Start(t.Context(), kraftprocess.Options{Kafka: kraftprocess.Installation{Java: java}, Dir: t.TempDir(), ClusterID: "id"})
	}
	if err != nil {
		t.Fatal(err)
	}
	trial.recordStates()
	<-trial.kraft.Done()
	if trial.runStep(t.Context(), step{"compare", func(context.Context) (string, error) { return "equal", nil }}) {
		t.Fatal("the step passed")
	}
	if r := trial.report; !strings.HasPrefix(r.verdict(), "no verdict") || strings.Join(r.objects(kraftDied), "") != "step compare" {
		t.Errorf("%s; findings: %+v", r.verdict(), r.Findings)
	}
}

func TestReportNamesIgnoredFindingsAndARunningMigration(t *testing.T) {
	trial := reading(t, krafttest.Named("kraft-controller-left-over").Tree().Tree)
	trial.report.Ignored = 2
	var out strings.Builder
	_ = trial.Run(t.Context()).Print(&out, report.Style{})
	for _, want := range []string{"--ignore hides does no harm (2 findings)", "not ready: a KRaft controller holds /controller"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in:\n%s", want, &out)
		}
	}
}
