package pytest

import (
	"bufio"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// This follows the guide's "Look at a failed test's cluster".
func TestDashboardUnderTheDebugger(t *testing.T) {
	const command = "p kafka.dashboard"
	if !strings.Contains(read(t, testenv.Root(), guide), "`"+command+"`") {
		t.Fatalf("the guide no longer shows %s", command)
	}
	cmd := pytest(t, read(t, "testdata/debugged.py"), "--pdb")
	keyboard, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	screen, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		keyboard.Close() // quits the debugger
		_, _ = io.Copy(io.Discard, screen)
		_ = cmd.Wait() // reports the failed test
	}()
	if _, err := io.WriteString(keyboard, command+"\n"); err != nil {
		t.Fatal(err)
	}
	answer := debuggersAnswer(t, screen)
	url := regexp.MustCompile(`^'(http://127\.0\.0\.1:\d+/)'$`).FindStringSubmatch(answer)
	if url == nil {
		t.Fatalf("the debugger printed %s, want the dashboard's address", answer)
	}
	for path, want := range map[string]string{"": "<html", "fixture/partitions/orders/0": `"leader"`} {
		response, err := http.Get(url[1] + path)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err != nil || !strings.Contains(string(body), want) {
			t.Errorf("/%s lacks %s; got error %v and:\n%s", path, want, err, body)
		}
	}
}

// debuggersAnswer returns the rest of the line after the first prompt.
func debuggersAnswer(t *testing.T, screen io.Reader) string {
	t.Helper()
	var seen []string
	for lines := bufio.NewScanner(screen); lines.Scan(); {
		if answer, ok := strings.CutPrefix(lines.Text(), "(Pdb) "); ok {
			return answer
		}
		seen = append(seen, lines.Text())
	}
	t.Fatalf("the debugger did not start:\n%s", strings.Join(seen, "\n"))
	return ""
}
