package pytest

import (
	"regexp"
	"testing"
)

func TestDiagnosticsNeverRaise(t *testing.T) {
	// pytest-socket warns of each socket that it refuses.
	source := read(t, "testdata/mocked.py") + "\n\npytestmark = pytest.mark.filterwarnings('ignore:A test tried to use socket')\n"
	out := expect(t, pytest(t, source), 1, `= 4 failed, 4 passed in `)
	for text, want := range map[string]int{
		`(?m)^E +RuntimeError: own failure`:                    4,
		`Kafka timeline -+\n.*broker 1 killed`:                 1,
		`Kafka timeline -+\n.*broker 2 killed`:                 1,
		`Kafka timeline -+\nnot available: SocketBlockedError`: 1,
		`Kafka timeline -+\nnot available: .*no network`:       1,
	} {
		if got := len(regexp.MustCompile(text).FindAllString(out, -1)); got != want {
			t.Errorf("%q appears %d times, want %d:\n%s", text, got, want, out)
		}
	}
}

func TestRecorderMissesTheFixturesCalls(t *testing.T) {
	cassettes := t.TempDir()
	for _, mode := range []string{"once", "none"} {
		cmd := pytest(t, read(t, "testdata/recorded.py"), "--record-mode", mode)
		cmd.Env = append(cmd.Env, "CASSETTES="+cassettes)
		expect(t, cmd, 0, `= 3 passed in `)
	}
}
