package kraft

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftprocess"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/metadatalog"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// rehearsedDamage is what a real KRaft controller does with each damaged tree.
var rehearsedDamage = []struct {
	name   string
	always bool // not only with TEST_KRAFT=full
	state  kraftprocess.State
	shows  string // in the controller's error, or in the differences
}{
	{"left-over-20", false, kraftprocess.DualWrite, "pay: topic was"},
	{"left-over-5000", true, kraftprocess.DualWrite, "pay: topic was"},
	{"migration-null", false, kraftprocess.Uninitialized, "NullPointerException"},
	{"topic-without-id", true, kraftprocess.WaitForBrokers, "None.get"},
	{"topic-null", false, kraftprocess.WaitForBrokers, "IllegalArgumentException"},
	{"invalid-broker-id", false, kraftprocess.WaitForBrokers, "NumberFormatException"},
	{"controller-epoch-missing", false, kraftprocess.BecomeController, "IllegalStateException"},
	{"replica-on-missing-broker", false, kraftprocess.WaitForBrokers, "Still waiting for ZK brokers [9]"},
	{"quota-malformed", true, kraftprocess.ZKMigration, "Unexpected client quota configuration value"},
	{"scram-malformed", false, kraftprocess.ZKMigration, "Credentials not valid"},
	{"acl-malformed", false, kraftprocess.ZKMigration, "principalType:principalName"},
	{"config-of-no-broker", false, kraftprocess.ZKMigration, "NumberFormatException"},
	{"producer-ids-malformed", false, kraftprocess.ZKMigration, "block_start"},
	{"empty-replicas", false, kraftprocess.ZKMigration, "IndexOutOfBoundsException"},
	{"password-wrong-secret", true, kraftprocess.ZKMigration, "BadPaddingException"},
	{"value-too-long", false, kraftprocess.ZKMigration, "'value' field is too long"},
	{"quota-unknown-key", false, kraftprocess.SyncKRaftToZK, "Will retry"},
	{"duplicate-topic-id", false, kraftprocess.DualWrite, "log: topic was"},
	{"copied-topic-znode", false, kraftprocess.SyncKRaftToZK, "Will retry"},
	{"state-missing", true, kraftprocess.DualWrite, madeUpState},
	{"state-cut-off", false, kraftprocess.DualWrite, madeUpState},
	{"password-no-secret", false, kraftprocess.DualWrite, "encoded text used as the password"},
	{"no-auth", false, kraftprocess.WaitForBrokers, "NoAuth"},
}

const madeUpState = "pay-1: leader was missing, is 2 pay-1: leader_epoch was missing, is 0 pay-1: isr was missing, is [2 3 1]"

func TestRehearseDamagedTrees(t *testing.T) {
	for _, want := range rehearsedDamage {
		d := krafttest.Named(want.name)
		t.Run("M-062_"+d.String(), func(t *testing.T) {
			if !want.always {
				krafttest.Full(t)
			}
			zk := treetest.Serve(t, d.Tree().Tree)
			file := plannedController(t, zk, d.ControllerProperties())
			r := newRehearsal(t, "--zookeeper", zk, "--controller-properties", file, "--anyway", "-ojson", "--keep").start().finish(1)
			r.finds(d.Finding)
			end := map[krafttest.Outcome]string{krafttest.Migrates: "compare differs", krafttest.Stuck: "migrate kraft-stuck", krafttest.Dies: "migrate kraft-died"}[d.Outcome]
			f := r.Failure
			if f == nil || f.Step+" "+f.Kind != end || f.Finding != d.Finding || f.State != want.state || *r.Accepted {
				t.Fatalf("want %s in %s because of %s", end, want.state, d.Finding)
			}
			if !strings.Contains(fmt.Sprint(f.Line, f.Exception, f.Cause, r.Differences), want.shows) {
				t.Errorf("the report lacks %q", want.shows)
			}
			r.checkAftermath(d)
		})
	}
}

func (r *rehearsalRig) checkAftermath(d krafttest.Damage) {
	t := r.t
	after, err := zkmeta.Read(t.Context(), r.copy("after"))
	if err != nil {
		t.Fatal(err)
	}
	switch d.Row {
	case "M-041":
		if len(after.Topics) > 0 {
			t.Errorf("%d topics are left", len(after.Topics))
		}
		if restarted := after.Controller.Payload.KRaftEpoch > 1; restarted != (d.Name == "left-over-5000") {
			t.Errorf("restarted: %v", restarted)
		}
	case "M-043":
		if after.Controller.Payload.Broker != krafttest.ControllerID {
			t.Errorf("/controller is not claimed: %+v", after.Controller)
		}
	case "M-047":
		z, _ := r.copy("before").Get(zkpaths.BrokerConfigPath(1))
		config, _ := zkpaths.DecodeConfig(z.Path, z.Data)
		log, err := metadatalog.Read(t.Context(), filepath.Join(r.kept, "data", "__cluster_metadata-0"), metadatalog.End)
		if err != nil {
			t.Fatal(err)
		}
		if got, ok := log.Image.Config("broker", "1", krafttest.PasswordKey); !ok || got != config[krafttest.PasswordKey] {
			t.Errorf("the log has %q, want the encoded text", got)
		}
	}
}

// TestRehearseWarnings has all changes of a row in one tree.
func TestRehearseWarnings(t *testing.T) {
	krafttest.Full(t)
	for row, exists := range map[string]map[string]bool{
		"M-048": {"/brokers/topics/log": false, "/admin/delete_topics/log": false, zkpaths.ReassignPartitions: true, zkpaths.PreferredElection: true},
		"M-050": {"/brokers/topics/log": true, "/config/topics/ghost": false},
	} {
		t.Run(row, func(t *testing.T) {
			tree := krafttest.Base()
			damages := slices.DeleteFunc(krafttest.Damaged(), func(d krafttest.Damage) bool { return d.Row != row })
			for _, d := range damages {
				d.Change(tree)
			}
			zk := treetest.Serve(t, tree.Tree)
			r := newRehearsal(t, "--zookeeper", zk, "--controller-properties", plannedController(t, zk, nil),
				"--ignore", "request-ignored", "--ignore", "deletion-overdue", "--until", "copy", "-ojson", "--keep").start().finish(0)
			for _, d := range damages {
				r.finds(d.Finding)
			}
			if len(r.Steps) != 6 || r.States[len(r.States)-1].State != kraftprocess.DualWrite || r.Records["ACCESS_CONTROL_ENTRY_RECORD"] != 0 {
				t.Errorf("report: %s", &r.stdout)
			}
			after := r.copy("after")
			for path, want := range exists {
				if _, got := after.Get(path); got != want {
					t.Errorf("%s exists: %v, want %v", path, got, want)
				}
			}
		})
	}
}
