package cli

import (
	"bufio"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// A server goes on when the reader of its output has gone, and what nohup set
// for the process holds for the command that dev runs.
func TestServersOutliveReadersAndTerminals(t *testing.T) {
	zkcontroller := installed(t)
	cmd := testenv.Command(t.Context(), zkcontroller, "zookeeper", "--listen", "127.0.0.1:0", "--log-level", "trace")
	cmd.Env = append(os.Environ(), "TMPDIR="+t.TempDir())
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stdout, cmd.Stderr = w, w
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	w.Close()
	address := ""
	for lines := bufio.NewScanner(r); address == "" && lines.Scan(); {
		if _, after, ok := strings.Cut(lines.Text(), "127.0.0.1:"); ok {
			_, _ = fmt.Sscanf(after, "%s", &address)
		}
	}
	r.Close()
	port := strings.TrimFunc(address, func(c rune) bool { return c < '0' || c > '9' })
	// Each connection is a line at this level. Had the first ended the process, the second would be refused.
	for range 3 {
		out, err := testenv.Command(t.Context(), zkcontroller, "status", "--zookeeper", "127.0.0.1:"+port, "--timeout", "20s").CombinedOutput()
		if strings.Contains(string(out), "refused") {
			t.Fatalf("%v: %s", err, out)
		}
	}
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("it ended with %v", err)
	}

	hangup := `trap '' HUP; exec "$0" dev --brokers 1 -- sh -c 'kill -HUP $PPID; sleep 0.2; kill -HUP $$; echo alive'`
	if out, err := testenv.Command(t.Context(), "sh", "-c", hangup, zkcontroller).CombinedOutput(); err != nil || !strings.Contains(string(out), "alive") {
		t.Errorf("%v: %s", err, out)
	}
}
