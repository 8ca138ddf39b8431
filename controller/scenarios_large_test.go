package controller_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/scenario"
)

// playLargeDeletion marks a topic of 17 partitions, more than show every write, plays on and returns the output.
func playLargeDeletion(t *testing.T, before, after string, options ...string) string {
	t.Helper()
	s, err := scenario.New(append(options, "empty"))
	if err != nil {
		t.Fatal(err)
	}
	topic := "topic t"
	for p := range 17 {
		topic += fmt.Sprintf(" %d=%d,%d,%d", p, p%3+1, (p+1)%3+1, (p+2)%3+1)
	}
	script := strings.Join([]string{"hold-deletes", topic, before, "forget", "create /admin/delete_topics/t", after}, "; ")
	out, err := s.Play(strings.ReplaceAll(script, "; ", "\n"))
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func TestLargeDeletionWritesEachStateOnce(t *testing.T) {
	out := playLargeDeletion(t, "forget", "answer 1; answer 2; answer 3; writes; children /brokers/topics")
	if strings.Count(out, "set t-") != 17 || !strings.HasSuffix(out, "/brokers/topics OK []\n") {
		t.Errorf("want 17 states written and the topic gone, got\n%s", out)
	}
}

// Kafka writes a state once for each replica that leaves the ISR, or stops leading (C-108). So do we if leaders write
// their own ISRs, since memory may then be behind.
func TestLargeDeletionKeepsKafkasWritesWhereItMust(t *testing.T) {
	for _, option := range []string{"kafka-order", "version=2.6"} {
		if out := playLargeDeletion(t, "forget", "writes", option); strings.Count(out, "set t-") <= 17 {
			t.Errorf("%s: want several writes of each state, got\n%s", option, out)
		}
	}
}

// Only the epochs, which count the writes, may differ.
func TestStalledLargeDeletionLeavesKafkasStates(t *testing.T) {
	const state = "/brokers/topics/t/partitions/3/state"
	epochs := regexp.MustCompile(` [LP]E=\d+`)
	for name, c := range map[string]struct{ before, after string }{
		"a broker is slow":              {"forget", "answer 1"},
		"a broker fails":                {"forget", "answer 1; answer 3; answer 2 KAFKA_STORAGE_ERROR"},
		"a broker dies":                 {"forget", "answer 1; die 2"},
		"a broker is dead":              {"die 2", "answer 1"},
		"a partition is moving":         {"brokers 4; lag 4; reassign t-0=1,2,4", "delete /controller"},
		"controller and broker go":      {"forget", "answer 1; hold die 2; delete /controller"},
		"a state was removed by hand":   {"delete " + state, "answer 1"},
		"a state is unreadable":         {"set " + state + " x; delete /controller", "go"},
		"a state was rewritten by hand": {"set " + state + ` {"version":1,"leader":2,"leader_epoch":7,"controller_epoch":1,"isr":[2]}`, "go"},
	} {
		t.Run(name, func(t *testing.T) {
			after := c.after + "; state; replicas t-0 t-3 t-16; queues"
			got, want := playLargeDeletion(t, c.before, after), playLargeDeletion(t, c.before, after, "kafka-order")
			if epochs.ReplaceAllString(got, "") != epochs.ReplaceAllString(want, "") {
				t.Errorf("got\n%s\nin Kafka's order:\n%s", got, want)
			}
		})
	}
}

func TestLargeReassignmentEndsInSharedRequests(t *testing.T) {
	s, err := scenario.New([]string{"empty"})
	if err != nil {
		t.Fatal(err)
	}
	topic, moves := "topic t 0=1 1=1", "reassign t-0=2 t-1=2"
	for p := 2; p < 17; p++ {
		topic += fmt.Sprintf(" %d=1", p)
		moves += fmt.Sprintf(" t-%d=2", p)
	}
	out, err := s.Play(strings.Join([]string{"lag 2", topic, moves, "forget", "unlag 2", "catchup", "sent"}, "\n"))
	if err != nil {
		t.Fatal(err)
	}
	if !regexp.MustCompile(`SR\(1; t-0 [^,]* delete, t-1 [^,]* delete, `).MatchString(out) {
		t.Errorf("want one StopReplica for the moves that are ready, got\n%s", out)
	}
}

// The first write is planned from states that the step before has read, so a writer in between must be noticed.
func TestLargeReassignmentLeavesKafkasStates(t *testing.T) {
	const state = "/brokers/topics/t/partitions/3/state"
	rewrite := "before 1 set " + state + " | set " + state + ` {"version":1,"leader":2,"leader_epoch":7,"controller_epoch":1,"isr":[2,1]}`
	topic, moves := "topic t", "reassign"
	for p := range 17 {
		topic += fmt.Sprintf(" %d=1,2", p)
		moves += fmt.Sprintf(" t-%d=3,4", p)
	}
	for name, script := range map[string][]string{
		"undisturbed":           {moves},
		"a state was rewritten": {rewrite, moves},
	} {
		t.Run(name, func(t *testing.T) {
			play := func(options ...string) string {
				s, err := scenario.New(append(options, "empty", "brokers=1,2,3,4"))
				if err != nil {
					t.Fatal(err)
				}
				out, err := s.Play(strings.Join(slices.Concat([]string{topic}, script, []string{"catchup", "state"}), "\n"))
				if err != nil {
					t.Fatal(err)
				}
				return out
			}
			if got, want := play(), play("kafka-order"); got != want || strings.Count(got, "ISR=[3,4]") != 17 {
				t.Errorf("got\n%s\nin Kafka's order:\n%s", got, want)
			}
		})
	}
}

// The report ends with its cause, so that the operator is not misled and hears of the next large znode.
func TestLargeAdminZnodeIsNoLongerReported(t *testing.T) {
	const path = "/admin/reassign_partitions"
	for name, c := range map[string]struct{ cure, znode string }{
		// The move of u-0 stays, so the znode is rewritten and not deleted.
		"the rest fits":        {"advance 10s", `"topic":"u"`},
		"the znode is deleted": {"delete " + path, "NONODE"},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := scenario.New([]string{"brokers=1,2,3,4"})
			if err != nil {
				t.Fatal(err)
			}
			play := func(lines ...string) string {
				t.Helper()
				out, err := s.Play(strings.Join(lines, "\n"))
				if err != nil {
					t.Fatal(err)
				}
				return out
			}
			reported := func() bool {
				_, ok := s.World().Candidate(1).Controller().Gauges().Damaged[path+" (size)"]
				return ok
			}
			play("topic u 0=1,2", "lag 4", "fault 1 set "+path+" too-large", "reassign t-0=2,1,3 u-0=1,4")
			if !reported() {
				t.Fatal("the size is not reported")
			}
			if out := play(c.cure, "znode "+path); !strings.Contains(out, c.znode) || strings.Contains(out, `"topic":"t"`) {
				t.Fatalf("want %s and no move of t, got %s", c.znode, out)
			}
			if reported() {
				t.Error("the size is still reported")
			}
		})
	}
}
