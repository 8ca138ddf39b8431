package report

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func TestConclude(t *testing.T) {
	for _, tc := range []struct {
		ended    Exit
		complete bool
		failOn   Severity
		code     int
	}{
		{OK, true, Error, 0}, {OK, true, Never, 0}, {OK, true, Warning, 1}, {OK, false, Info, 1}, {OK, false, Error, 5},
		{Unreachable, false, Info, 3}, {NotACluster, true, Info, 3}, {Usage, false, Info, 2}, {Refused, true, Info, 4}, {Interrupted, false, Info, 130},
	} {
		h := Header{Exit: tc.ended, Complete: tc.complete, Findings: []Finding{{Severity: Info}, {Severity: Warning}}}
		if h.Conclude(tc.failOn); h.Exit.Code() != tc.code || h.Findings[0].Severity != Warning {
			t.Errorf("%+v: got %+v", tc, h)
		}
	}
}

func TestPrint(t *testing.T) {
	f := NewFinding("broken", Error, strings.Repeat("word ", 12)+"\x1b[2J\n\xff", strings.Fields("j i h g f e d c b a a")...)
	command := Command(strings.Fields(strings.Repeat("argument ", 15))...)
	f.Remedy = []Remedy{{If: "it exists", Do: "start it"}, {If: "it does not", Run: command}}
	h := Header{Exit: Findings, Ignored: 2, Findings: []Finding{f, NewFinding("minor", Info, "text", "t")}}
	h.NotChecked = []Gap{{What: "the disks", How: "add --probe"}, {What: "the clients"}}
	var out strings.Builder
	_ = PrintFindings(&out, h.Findings, Style{})
	_ = PrintSummary(&out, &h, "4 topics", 100*time.Millisecond)
	want := `error    broken  a, b, c, d, e, f, g, h and 2 more: word word word word word word word word word
         word word word \x1b[2J\n\xff
         - if it exists: start it
         - if it does not:
             ` + command + `

not checked: the disks; add --probe
not checked: the clients
1 error, 0 warnings, 1 info, 2 ignored; 4 topics in 0.1 s; findings
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
	_ = PrintFindings(&out, h.Findings, Style{All: true, Color: true})
	if !strings.Contains(out.String(), "\x1b[36minfo\x1b[0m     minor  t: text\n") {
		t.Errorf("with info and colours: %q", &out)
	}
}

func TestCommandSurvivesAShell(t *testing.T) {
	testenv.Require(t, testenv.Bash)
	args := []string{"", "a b", `{"it's":[1,2]}`, "$HOME", "*", "~", "<default>", "a\n1\x1b'\\ä\xff"}
	line := Command(args...)
	got, err := exec.Command("bash", "-c", `zkcontroller() { printf '%s|' "$@"; }; `+line).Output()
	if err != nil || string(got) != strings.Join(args, "|")+"|" || Printable(line) != line {
		t.Errorf("%q gives %q, %v", line, got, err)
	}
}
