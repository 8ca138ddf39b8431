package replay

import (
	"flag"
	"fmt"
	"os"
	"path"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/inspect/playback"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

var rewrite = flag.Bool("rewrite", false, "write the table methods to docs/NAMES.md")

// markdown returns the rows of methods that are Kafka's, or else those that are our additions.
func markdown(kafkas bool) string {
	var rows strings.Builder
	for _, m := range methods {
		if kafkas != (m.Kafka != "") {
			continue
		}
		step, source, here := m.Step, m.Note, path.Base(m.File)
		if !strings.Contains(step, " ") {
			step = "`" + step + "`"
		}
		if kafkas {
			source = strings.TrimSuffix("`"+m.Kafka+"`, "+m.Note, ", ") + " | " + column010(m.Step)
		}
		if m.Func != "" {
			here = "`" + m.Func + "`"
		}
		fmt.Fprintf(&rows, "| %s | %s | [%s](../%s) |\n", step, source, here, m.File)
	}
	return rows.String()
}

func column010(step string) string {
	old, differs := methods010[step]
	switch {
	case !differs:
		return "the same"
	case old.name == "":
		return "none"
	case old.calls != "":
		return "`" + old.name + "` calls `" + strings.ReplaceAll(old.calls, " or ", "` or `") + "`"
	}
	return "`" + old.name + "`"
}

// The manual's tests check that the linked files declare the functions.
func TestManualHasTheTableOfMethods(t *testing.T) {
	const file = "../../../docs/NAMES.md"
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	want := string(data)
	for heading, kafkas := range map[string]bool{"| step | in Kafka | in 0.10 | here |\n|---|---|---|---|\n": true, "| step | why | here |\n|---|---|---|\n": false} {
		before, rest, found := strings.Cut(want, heading)
		if !found {
			t.Fatalf("%s has no table with the heading\n%s", file, heading)
		}
		for strings.HasPrefix(rest, "|") {
			_, rest, _ = strings.Cut(rest, "\n")
		}
		want = before + heading + markdown(kafkas) + rest
	}
	if *rewrite {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if diff := cmp.Diff(want, string(data)); diff != "" {
		t.Errorf("%s differs (-want +got); run this test with -rewrite:\n%s", file, diff)
	}
}

func TestEveryEventOfTheControllerHasAMethod(t *testing.T) {
	for _, typ := range controller.EventTypes() {
		if name := reflect.Zero(typ).Interface().(events.Event).Name(); methodFor(name) == nil {
			t.Errorf("the table methods lacks %s", name)
		}
	}
	for i, m := range methods {
		if methodFor(m.Step) != &methods[i] || m.Kafka+m.Note == "" {
			t.Errorf("%q has two rows, or says neither Kafka's method nor why we have added it", m.Step)
		}
	}
}

// This log has failovers, reassignments, deletions, a shutdown and elections, on three releases.
func TestStepsOfALongLogNameTheirMethods(t *testing.T) {
	record, err := playback.Open(t.Context(), []string{unpacked(t, "revision4.jsonl.gz")})
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{
		"The list of topics changed":                    "KafkaController.processTopicChange",
		"from NonExistentPartition to NewPartition":     "PartitionStateMachine.handleStateChanges",
		"from OfflineReplica to ReplicaDeletionStarted": "ReplicaStateMachine.handleStateChanges",
		"the first target replica":                      "Election.leaderForReassign",
		"from the ISR in ZooKeeper":                     "ZkReplicaStateMachine.removeReplicasFromIsr",
		"raises the leader epoch":                       "KafkaController.updateLeaderEpoch",
		"The controller sends":                          "AbstractControllerBrokerRequestBatch.sendRequestsToBrokers",
		"notes in ZooKeeper":                            "our addition",
	}
	seen, small := map[string]bool{}, kafka.TopicPartition{Topic: "small"}
	numbered := false
	kept, _ := record.Events().After(0, searched)
	for _, k := range kept {
		if len(k.Head().TransitionCounts) == 0 {
			continue
		}
		for _, s := range Build(record.Events(), Query{Event: k.Seq(), Follow: &small}).Steps {
			if s.Method == nil {
				t.Fatalf("%q has no method", s.Says)
			}
			numbered = numbered || strings.Contains(s.Method.Note, "of the reassignment's 12")
			got := s.Method.Kafka + " " + s.Method.Note
			if s.Method.Kafka == "" {
				got = "our addition"
			}
			for phrase, method := range want {
				if !strings.Contains(s.Says, phrase) {
					continue
				}
				seen[phrase] = true
				if !strings.Contains(got, method) {
					t.Fatalf("%q names %s, want %s", s.Says, got, method)
				}
			}
		}
	}
	if !numbered {
		t.Error("no reassignment has its numbers, although the log begins with Kafka 2.2")
	}
	for phrase := range want {
		if !seen[phrase] {
			t.Errorf("no step says %q", phrase)
		}
	}
}

func TestManualLeadsFromTheMethodsOf010ToOurs(t *testing.T) {
	manual, err := os.ReadFile("../../../docs/NAMES.md")
	if err != nil {
		t.Fatal(err)
	}
	for step, old := range methods010 {
		if m := methodFor(step); m == nil || m.Kafka == "" {
			t.Errorf("%q is not a step of Kafka", step)
		}
		for name := range strings.SplitSeq(old.calls, " or ") {
			if name != "" && !strings.Contains(string(manual), "\n| `"+name+"`") {
				t.Errorf("%s has no row of its own", name)
			}
		}
	}
}
