package servecmd

import (
	"bufio"
	"fmt"
	"io"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestParseTopic(t *testing.T) {
	for text, want := range map[string]string{
		"orders": "", "orders:6": "", "orders:6:3": "", "a.b_c-d:1:1": "",
		"": "empty", "a/b": "character", "orders:x": "invalid syntax", "orders:0": "out of range", "orders:1:-1": "out of range",
		"orders:1:1:1": "too many", "..": "cannot be named", "orders:": "invalid syntax",
	} {
		got, err := parseTopic(text)
		if want == "" && (err != nil || got.Name != strings.Split(text, ":")[0]) || want != "" && (err == nil || !strings.Contains(err.Error(), want) || cmdutil.ExitCode(err) != 2) {
			t.Errorf("%q: %+v, %v", text, got, err)
		}
	}
}

// Changes that come faster than they can be written are counted; they never block.
func TestISRChangesAreNeverWaitedFor(t *testing.T) {
	c := newISRChanges()
	const all = 250
	for range all {
		c.add(kafka.TopicPartition{Topic: "t", Partition: 1}, brokers.ISRChange{From: []kafka.BrokerID{1, 2}, To: []kafka.BrokerID{1}, Cause: "why"})
	}
	r, w := io.Pipe()
	end := c.printTo(w)
	told, missed := 0, 0
	for lines := bufio.NewScanner(r); missed == 0 && lines.Scan(); {
		if strings.HasSuffix(lines.Text(), "ISR of t-1 shrinks from [1 2] to [1]: why") {
			told++
		} else if _, rest, ok := strings.Cut(lines.Text(), "and "); ok {
			fmt.Sscanf(rest, "%d more", &missed)
		}
	}
	end()
	if told+missed != all || told == 0 || missed == 0 {
		t.Errorf("%d told, %d counted", told, missed)
	}
}

func TestInvocation(t *testing.T) {
	t.Chdir("../../..")
	cached := "/cache/ab/" + strings.Repeat("ab", 32) + "-d/zkcontroller"
	for _, tc := range []struct{ path, sum, want string }{
		{"/tmp/go-build123/b001/exe/zkcontroller", "", "go run ./cmd/zkcontroller"},
		{cached, "", "go run ./cmd/zkcontroller"},
		{cached, "h1:x", "go run example.com/cmd@v1.0.0"},
		{"/opt/go-builds/zkcontroller", "", "/opt/go-builds/zkcontroller"},
		{"/my tools/zkcontroller", "", "'/my tools/zkcontroller'"},
	} {
		info := &debug.BuildInfo{Path: "example.com/cmd", Main: debug.Module{Version: "v1.0.0", Sum: tc.sum}}
		if got := invocationOf(tc.path, info); got != tc.want {
			t.Errorf("%s: %s, want %s", tc.path, got, tc.want)
		}
	}
}
