package timeline

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

type protocols []string

func (p *protocols) Add(e Event)      { *p = append(*p, e.Protocol) }
func (p *protocols) Warn(text string) { *p = append(*p, text) }

func TestEventsHaveTheProtocolVersionInForce(t *testing.T) {
	const header = `{"record":2,"run":"a","at":"2026-01-02T03:04:00Z","options":{"id":900,"version":"3.9-IV0"}}` + "\n"
	clearance := func(minor int, refused bool) string {
		return fmt.Sprintf(`"event":"Clearance","about":{"Refused":%t,"Version":{"Major":2,"Minor":%d,"IV":1}}`, refused, minor)
	}
	var log strings.Builder
	var want, got protocols
	for i, row := range []struct {
		newFile bool
		event   string
		active  bool // after the event
		want    string
	}{
		{true, `"event":"Startup"`, false, "3.9-IV0"},
		{false, clearance(3, false), true, "2.3-IV1"},
		{true, `"event":"TopicChange"`, true, "2.3-IV1"},
		{false, clearance(4, false), true, "2.3-IV1"}, // a term keeps its version
		{false, clearance(4, true), false, "2.4-IV1"},
		{false, `"event":"Clearance","about":"cut short"`, false, "2.4-IV1"},
	} {
		if row.newFile {
			log.WriteString(header)
		}
		fmt.Fprintf(&log, `{"seq":%d,"time":"2026-01-02T03:04:01Z",%s,"active":%t,"run":"a"}`+"\n", i+1, row.event, row.active)
		want = append(want, row.want)
	}
	convertInto(&got, []byte(log.String()))
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
