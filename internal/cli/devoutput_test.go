package cli

import (
	"bufio"
	"io"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// nextMatch reads up to a line that matches, and returns the pattern's last group. It gives up after two minutes,
// since the output of a running dev has no end.
func nextMatch(t *testing.T, lines *bufio.Scanner, pattern string) string {
	t.Helper()
	want := regexp.MustCompile(pattern)
	scanned, deadline := make(chan bool, 1), time.After(2*time.Minute)
	for {
		go func() { scanned <- lines.Scan() }()
		select {
		case <-deadline:
			t.Fatalf("still no line matches %s", pattern)
		case more := <-scanned:
			if !more {
				t.Fatalf("no line matches %s", pattern)
			}
		}
		t.Log(lines.Text())
		if m := want.FindStringSubmatch(lines.Text()); m != nil {
			return m[len(m)-1]
		}
	}
}

// Broker 1 is the controller, too; the counters of /metrics outlive it.
func TestDevTellsOfTheControllersChanges(t *testing.T) {
	lines, end := runDev(t, "--brokers", "2")
	defer end()
	bootstrap := nextMatch(t, lines, `^Brokers +(\S+)`)
	admin := nextMatch(t, lines, `^Admin +(\S+)`)
	nextMatch(t, lines, "^Ready")
	printedBy(t, "topics", "create", "--bootstrap-server", bootstrap, "--topic", "t", "--replica-assignment", "1:2")
	events := 0
	for _, step := range []struct{ op, broker, want string }{
		{"kill", "1", "leader 1 → 2, ISR [1,2] → [2]"},
		{"kill", "2", "leader 2 → none, ISR [2]"},
		{"restart", "2", "leader none → 2, ISR [2]"},
	} {
		printedBy(t, "fault", step.op, step.broker, "--admin", admin)
		if got := nextMatch(t, lines, ` t-0: (leader \w+ → .*)`); got != step.want {
			t.Errorf("%s %s: %q, want %q", step.op, step.broker, got, step.want)
		}
		before := events
		if events = metricOf(t, admin, "kafka_controller_controllereventmanager_eventqueuetimems_count"); events <= before {
			t.Errorf("%s %s: the count of events went from %d to %d", step.op, step.broker, before, events)
		}
	}
}

func metricOf(t *testing.T, admin, name string) int {
	t.Helper()
	resp, err := http.Get("http://" + admin + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	m := regexp.MustCompile(`(?m)^` + name + ` (\d+)$`).FindSubmatch(page)
	if m == nil {
		t.Fatalf("no metric %s: %v", name, err)
	}
	n, _ := strconv.Atoi(string(m[1]))
	return n
}

func TestDevTellsOfATopicThatDiffers(t *testing.T) {
	dir := t.TempDir()
	for _, tc := range []struct{ topic, want string }{
		{"audit:2:1", `^$`},
		{"audit:8:2", `count of 2, not 8.* topics alter .*--partitions 8.*factor of 1, not 2`},
		{"audit:8:1", `^$`}, // the printed command has added them
		{"audit:1:1", `count of 8, not 1.*cannot be removed`},
	} {
		lines, end := runDev(t, "--brokers", "2", "--data-dir", dir, "--topic", tc.topic)
		nextMatch(t, lines, "^Ctrl-C")
		said := ""
		for lines.Scan() && !strings.HasPrefix(lines.Text(), "Ready") {
			said += lines.Text()
			if i := strings.Index(lines.Text(), "topics alter"); i >= 0 {
				printedBy(t, strings.Fields(lines.Text()[i:])...)
			}
		}
		if err := end(); err != nil || !regexp.MustCompile(tc.want).MatchString(said) {
			t.Errorf("%s: %q, %v", tc.topic, said, err)
		}
	}
}

// SIGKILL leaves no checkpoint of high watermarks; they are back when dev says Ready.
func TestDevIsReadyAfterSIGKILL(t *testing.T) {
	const partitions = 6
	dir := t.TempDir()
	for round := range 3 {
		t.Run(strconv.Itoa(round), func(t *testing.T) {
			cmd := testenv.Command(t.Context(), installed(t), "dev", "--data-dir", dir, "--topic", "t:6:3")
			out, err := cmd.StdoutPipe()
			if err == nil {
				err = cmd.Start()
			}
			if err != nil {
				t.Fatal(err)
			}
			defer cmd.Wait()
			defer cmd.Process.Kill()
			lines := bufio.NewScanner(out)
			client, err := kgo.NewClient(kgo.SeedBrokers(nextMatch(t, lines, `^Brokers +([^,]+)`)), kgo.RequestRetries(0),
				kgo.RecordPartitioner(kgo.ManualPartitioner()))
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			nextMatch(t, lines, "^Ready")
			ends, err := kadm.NewClient(client).ListEndOffsets(t.Context(), "t")
			if err != nil || len(ends["t"]) != partitions {
				t.Fatalf("%v, %v", ends, err)
			}
			for p, end := range ends["t"] {
				if end.Err != nil || end.Offset != int64(round) {
					t.Errorf("partition %d ends at %d: %v", p, end.Offset, end.Err)
				}
				if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Partition: p}).FirstErr(); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

// The example of the help page works where the program is not installed.
func TestDevExampleWithoutInstalling(t *testing.T) {
	dev, _, err := rootCommand().Find([]string{"dev"})
	if err != nil {
		t.Fatal(err)
	}
	examples := strings.Split(dev.Example, "\n")
	cmd := testenv.Command(t.Context(), installed(t), strings.Fields(examples[len(examples)-1])[1:]...)
	cmd.Env = append(os.Environ(), "PATH="+t.TempDir())
	if out, err := cmd.Output(); err != nil || string(out) != "orders\n" {
		t.Errorf("%q, %v", out, err)
	}
}
