package controller_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/internal/tests/scenario"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// TestGeneratedHistories replays what conformance/histories has recorded from real Kafka. It checks
// states, assignments, the plan and answers, but not what brokers were sent.
//
// A file's heading ends with the options of scenario.New. Each further paragraph is a step: commands
// of package scenario, and then what Kafka made of them.
//
//	= T-0 STATE      the partition's znodes after this step, and after all steps until its next such line
//	= T-0 left out   it has a known difference
//	> T-0 ANSWER     what this step's request answered for it
func TestGeneratedHistories(t *testing.T) {
	paths, err := filepath.Glob("../testdata/histories/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no histories: %v", err)
	}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			data, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if err := replayHistory(string(data)); err != nil {
				t.Errorf("%s: %v", path, err)
			}
			if t.Failed() && flag.Lookup("rewrite").Value.String() == "true" {
				t.Error("-rewrite refuses this file, since its values come from Kafka alone; see conformance/README.md")
			}
		})
	}
}

func TestHistoryReplayFindsDifferences(t *testing.T) {
	const start = "scenario version=3.9\n\ngo\n= t-0 RS=[1,2,3] L=1 LE=0 ISR=[1,2,3] PE=0 CE=1\n\n"
	for _, c := range []struct{ name, step, want string }{
		{"a change that Kafka did not make", "die 3", "ours:  RS=[1,2,3] L=1 LE=1 ISR=[1,2]"},
		{"a change that only Kafka made", "go\n= t-0 absent", "Kafka: absent"},
		{"another answer", "api elect preferred t-0\n> t-0 NONE", `ours "ELECTION_NOT_NEEDED"`},
		{"an answer that Kafka did not give", "api elect preferred t-0", `Kafka answered ""`},
		{"a stuck deletion", "die 3\ncreate /admin/delete_topics/t\n= t-0 left out", "the deletion of [t] has not ended"},
	} {
		if err := replayHistory(start + c.step); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %s", c.name, err, c.want)
		}
	}
}

// replayHistory stops at the first difference, from which the later ones usually follow.
func replayHistory(text string) error {
	paragraphs := strings.Split(text, "\n\n")
	_, options, _ := strings.Cut(paragraphs[0], "scenario ")
	s, err := scenario.New(strings.Fields(options))
	if err != nil {
		return err
	}
	states := map[string]string{}
	line := 1
	for i, step := range paragraphs[1:] {
		line += strings.Count(paragraphs[i], "\n") + 2
		if err := replayStep(s, step, states); err != nil {
			return fmt.Errorf("step at line %d: %w", line, err)
		}
	}
	// A history ends with all brokers up, so even a topic that is left out must be deleted by then.
	if markers, _, _ := s.World().ZK.Tree.GetChildren(zkserver.Who{}, zkpaths.DeleteTopics); len(markers) > 0 {
		return fmt.Errorf("the deletion of %v has not ended", markers)
	}
	return nil
}

// replayStep updates Kafka's states by the step's lines, and compares every partition.
func replayStep(s *scenario.Scenario, step string, states map[string]string) error {
	var commands []string
	answers := map[string]string{}
	for line := range strings.SplitSeq(step, "\n") {
		mark, rest, _ := strings.Cut(line, " ")
		name, value, _ := strings.Cut(rest, " ")
		switch mark {
		case "=":
			states[name] = value
		case ">":
			answers[name] = value
		default:
			commands = append(commands, line)
		}
	}
	out, err := s.Play(strings.Join(commands, "\n"))
	if err != nil {
		return err
	}
	ourAnswers, err := answersByPartition(out)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(states)) {
		if states[name] == "left out" {
			continue
		}
		ours, err := storedPartition(s.World(), name)
		if err != nil {
			return err
		}
		if ours != states[name] {
			return fmt.Errorf("%s differs\nKafka: %s\nours:  %s", name, states[name], ours)
		}
		if ourAnswers[name] != answers[name] {
			return fmt.Errorf("for %s, Kafka answered %q, and ours %q", name, answers[name], ourAnswers[name])
		}
	}
	return nil
}

// answersByPartition reads a step's output. Anything but an answer is an error, such as a violated invariant.
func answersByPartition(out string) (map[string]string, error) {
	answers := map[string]string{}
	for line := range strings.Lines(out) {
		if remaining, isShutdown := strings.CutPrefix(line, "answer NONE ["); isShutdown {
			for name := range strings.FieldsSeq(strings.TrimSuffix(remaining, "]\n")) {
				answers[name] = "remaining"
			}
			continue
		}
		words := strings.Fields(line)
		if len(words) != 3 || words[0] != "answer" {
			return nil, fmt.Errorf("unexpected output: %s", line)
		}
		answers[words[1]] = words[2]
	}
	return answers, nil
}

// storedPartition describes what ZooKeeper holds of a partition, in the notation of the files.
func storedPartition(w *sim.World, name string) (string, error) {
	tp, err := kafka.ParseTopicPartition(name)
	if err != nil {
		return "", err
	}
	var topic struct {
		Partitions map[int32][]kafka.BrokerID
		Adding     map[int32][]kafka.BrokerID `json:"adding_replicas"`
		Removing   map[int32][]kafka.BrokerID `json:"removing_replicas"`
	}
	var plan struct {
		Partitions []struct {
			Topic     string
			Partition int32
			Replicas  []kafka.BrokerID
		}
	}
	for path, into := range map[string]any{zkpaths.TopicPath(tp.Topic): &topic, zkpaths.ReassignPartitions: &plan} {
		if data, _, code := w.ZK.Tree.GetData(zkserver.Who{}, path); code == zkserver.OK {
			if err := json.Unmarshal(data, into); err != nil {
				return "", fmt.Errorf("%s: %w", path, err)
			}
		}
	}

	list := func(ids []kafka.BrokerID) string { return strings.ReplaceAll(fmt.Sprint(ids), " ", ",") }
	text := "absent"
	if replicas, ok := topic.Partitions[tp.Partition]; ok {
		text = "RS=" + list(replicas)
	}
	if adding, removing := topic.Adding[tp.Partition], topic.Removing[tp.Partition]; len(adding)+len(removing) > 0 {
		text += " AR=" + list(adding) + " RR=" + list(removing)
	}
	if l, ok := w.Leadership(tp); ok {
		text += fmt.Sprintf(" L=%d LE=%d ISR=%s PE=%d CE=%d", l.Leader, l.LeaderEpoch, list(l.ISR), l.ZKVersion, l.ControllerEpoch)
		if l.Recovery == kafka.Recovering {
			text += " RECOVERING"
		}
	}
	for _, entry := range plan.Partitions {
		if entry.Topic == tp.Topic && entry.Partition == tp.Partition {
			text += " plan=" + list(entry.Replicas)
		}
	}
	return text, nil
}
