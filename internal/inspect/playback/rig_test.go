package playback

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/leaks"
)

func TestMain(m *testing.M) { leaks.Exit(m.Run()) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func fileOf(t testing.TB, content string) string {
	name := filepath.Join(t.TempDir(), "events.jsonl")
	must(t, os.WriteFile(name, []byte(content), 0o600))
	return name
}

func contentOf(t testing.TB, name string) string {
	data, err := os.ReadFile(name)
	must(t, err)
	return string(data)
}

func open(t testing.TB, names ...string) *Record {
	t.Helper()
	r, err := Open(t.Context(), names)
	must(t, err)
	return r
}

// mapOf returns what the map shows: a line for controller and brokers, and one for each partition.
func mapOf(c *zkmeta.Cluster) string {
	who := "no controller"
	if c.Controller.Status == zkmeta.Present {
		who = fmt.Sprint("controller ", c.Controller.Payload.Broker)
	}
	text := fmt.Appendf(nil, "%s epoch %d brokers", who, c.ControllerEpoch.Payload)
	for _, b := range c.Brokers {
		text = fmt.Append(text, " ", b.ID)
	}
	for _, topic := range c.Topics {
		for _, p := range topic.Partitions {
			text = fmt.Appendf(text, "\n%s-%d %v", topic.Name, p.Partition, p.Replicas)
			if p.Reassigning() {
				text = fmt.Appendf(text, "+%v-%v", p.Adding, p.Removing)
			}
			text = fmt.Appendf(text, " leader %d isr %v v%d", p.Leader(), slices.Sorted(slices.Values(p.State.Payload.ISR)), p.State.Stat.Version)
		}
	}
	for _, p := range c.Problems {
		text = fmt.Append(text, "\nproblem: ", p.Err)
	}
	return string(text)
}

func mapAt(t testing.TB, r *Record, seq uint64) (text string) {
	t.Helper()
	must(t, r.Look(t.Context(), seq, func(c *zkmeta.Cluster, _ zkmeta.Source) { text = mapOf(c) }))
	return text
}

func wantNote(t *testing.T, notes []string, part string) {
	t.Helper()
	if !strings.Contains(strings.Join(notes, "\n"), part) {
		t.Errorf("no note has %q: %q", part, notes)
	}
}
