package cli

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// Who takes the signals has them all; before that the first and the others
// differ, but for those that come with the first.
func TestSignalDesk(t *testing.T) {
	told := make(chan string, 10)
	at := make(chan time.Time, 1)
	d := &signalRouter{subscribers: make(chan chan<- os.Signal), now: func() time.Time { return <-at },
		first: func(s os.Signal) { told <- "first " + s.String() }, more: func() { told <- "more" }}
	signals := make(chan os.Signal)
	go d.run(signals)
	send := func(after time.Duration, s os.Signal) {
		at <- time.Unix(1, 0).Add(after)
		signals <- s
	}
	send(0, syscall.SIGTERM)
	send(20*time.Microsecond, syscall.SIGTERM) // to the group, after the process
	send(duplicateWindow, syscall.SIGINT)
	if a, b := <-told, <-told; a != "first terminated" || b != "more" {
		t.Errorf("%s, %s", a, b)
	}
	subscriber := make(chan os.Signal, 1)
	d.subscribers <- subscriber
	send(duplicateWindow, syscall.SIGINT)
	if s := <-subscriber; s != syscall.SIGINT {
		t.Errorf("got %v", s)
	}
	for range 5 { // a subscriber that does not read must not block the router
		send(duplicateWindow, syscall.SIGTERM)
	}
	if len(told) != 0 {
		t.Errorf("told %s", <-told)
	}
}

// A server goes on when the reader of its output has gone, and what nohup set
// for the process holds for the command that dev runs.
func TestServersOutliveReadersAndTerminals(t *testing.T) {
	zkcontroller := installed(t)
	cmd := exec.Command(zkcontroller, "zookeeper", "--listen", "127.0.0.1:0", "--log-level", "trace")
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
		out, err := exec.Command(zkcontroller, "status", "--zookeeper", "127.0.0.1:"+port, "--timeout", "20s").CombinedOutput()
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
	if out, err := exec.Command("sh", "-c", hangup, zkcontroller).CombinedOutput(); err != nil || !strings.Contains(string(out), "alive") {
		t.Errorf("%v: %s", err, out)
	}
}
