package eventlog

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestOnlyEventLogsAreAppendedTo(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	check := func(content string) error {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return CheckAppend(path)
	}
	at := time.Date(2026, 1, 2, 3, 4, 5, 6, time.FixedZone("", -3600))
	header, _ := json.Marshal(Header{Form: Form, Run: "67c803e8006b", At: at})
	change, _ := json.Marshal(ISRChange{Time: at, Event: "IsrChange"})
	proposal, _ := json.Marshal(ISRChange{Time: at, Event: ProposalEvent})
	announcement, _ := json.Marshal(Announcement{Time: at, Event: AnnouncementEvent})
	note, _ := json.Marshal(Note{Time: at, Event: "Fault", Sentence: "broker 1 killed"})
	form1, err := os.ReadFile("testdata/form1.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	if err := check(string(form1)); err != nil {
		t.Error(err)
	}
	for _, line := range []string{string(header), string(change), string(proposal), string(announcement), string(note),
		string(form1[:100]), `{"gap":3,"run":"67c803e8006b"}`,
		`{"at":"2026-01-02T03:04:05Z","imported":true,"record":2,"run":"import"}`} {
		for n := range len(line) + 1 { // a crash may cut it anywhere, and later runs go on after it
			for _, content := range []string{line[:n], line[:n] + "\n" + string(header) + "\n", "\ufeff" + line[:n]} {
				if !beginsLog([]byte(content)) {
					t.Fatalf("%q is refused", content)
				}
			}
		}
	}
	for _, content := range []string{"broker.id=1\n", "x", "\n# comment\n", "{\n  \"version\": 1\n}\n", "{}", "\x00\x01",
		`{"version":1,"partitions":[]}`, `{"seq":1,"name":"x"}`, `{"time":"2026-01-02T03:04:05Z","event":"fault"}`,
		"notes\n" + string(header), strings.Repeat("\n", 1<<16) + "notes"} {
		if check(content) == nil {
			t.Errorf("%.60q is taken for an event log", content)
		}
	}
}
