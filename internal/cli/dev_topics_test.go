package cli

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// numberedTopics returns a value for --topic.
func numberedTopics(n int) string {
	var topics []string
	for i := range n {
		topics = append(topics, fmt.Sprintf("t%d:1:3", i))
	}
	return strings.Join(topics, ",")
}

// A wait after each topic would visit all earlier ones.
func TestFixtureCreatesItsTopicsTogether(t *testing.T) {
	path := filepath.Join(t.TempDir(), "events.jsonl")
	f, c := fixtureWithRoutes(t, "--event-log "+path+" --topic "+numberedTopics(20))
	for _, topic := range []string{"t0", "t19"} {
		var p struct{ ISR []int }
		if c.ok("partitions/"+topic+"/0", "", &p); len(p.ISR) != 3 {
			t.Errorf("%s has the ISR %v", topic, p.ISR)
		}
	}
	f.end(t)
	log, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(string(log), `"event":"CreateTopics"`); n != 2 {
		t.Errorf("the controller got %d requests, want one for the internal topics and one for all others", n)
	}
}

// BenchmarkManyTopics compares the CPU time of fixtures with 2,000 and 100 topics, until they are ready.
func BenchmarkManyTopics(b *testing.B) {
	path := built(b)
	start := func(topics int) (cpuSeconds float64) {
		dev := exec.Command(path, "dev", "--fixture", "--topic", numberedTopics(topics))
		dev.Stderr = os.Stderr
		if _, err := dev.StdinPipe(); err != nil {
			b.Fatal(err)
		}
		out, err := dev.StdoutPipe()
		if err == nil {
			err = dev.Start()
		}
		if err != nil {
			b.Fatal(err)
		}
		ready := bufio.NewScanner(out).Scan()
		_ = dev.Process.Kill() // it may have failed
		if err := dev.Wait(); !ready {
			b.Fatal(err)
		}
		return (dev.ProcessState.UserTime() + dev.ProcessState.SystemTime()).Seconds()
	}
	var few, many float64
	for b.Loop() {
		few += start(100)
		many += start(2000)
	}
	b.ReportMetric(many/float64(b.N), "CPU-s")
	b.ReportMetric(many/few, "2000/100")
}
