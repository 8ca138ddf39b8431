package cli

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// fullPipe returns the writing end of a pipe that has no room, and that nobody reads.
func fullPipe(t *testing.T) *os.File {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close(); w.Close() })
	testenv.FillPipe(t, w)
	return w
}

// startProgram starts cmd with the streams that it has. exit waits for its exit code.
func startProgram(t *testing.T, cmd *exec.Cmd) (exit func() int) {
	t.Helper()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	exited := make(chan struct{})
	go func() { _ = cmd.Wait(); close(exited) }()
	t.Cleanup(func() { _ = cmd.Process.Kill(); <-exited })
	return func() int {
		t.Helper()
		testenv.Eventually(t, "the end of "+strings.Join(cmd.Args[1:], " "), func() bool {
			select {
			case <-exited:
				return true
			default:
				return false
			}
		})
		return cmd.ProcessState.ExitCode()
	}
}

func TestServersDoNotWaitForTheirOutput(t *testing.T) {
	t.Parallel()
	free := func() string {
		port := testenv.FreePort(t)
		return "127.0.0.1:" + strconv.Itoa(port)
	}
	start := func(line string) (*exec.Cmd, func() int) {
		cmd := testenv.Command(t.Context(), installed(t), strings.Fields(line+" --log-level debug")...)
		cmd.Stdout, cmd.Stderr = fullPipe(t), fullPipe(t)
		return cmd, startProgram(t, cmd)
	}
	serve := func(line string) (stop func()) {
		cmd, exit := start(line)
		return func() {
			if err, code := cmd.Process.Signal(syscall.SIGTERM), exit(); err != nil || code != 0 {
				t.Errorf("%s: exit code %d, %v", line, code, err)
			}
		}
	}
	answers := func(admin, path, want string) {
		t.Helper()
		testenv.Eventually(t, path+" with "+want, func() bool {
			resp, err := (&http.Client{Timeout: 10 * time.Second}).Get("http://" + admin + path)
			if err != nil {
				return false
			}
			defer resp.Body.Close()
			body, _ := io.ReadAll(resp.Body)
			return resp.StatusCode == http.StatusOK && strings.Contains(string(body), want)
		})
	}
	const gauge = "\nkafka_controller_kafkacontroller_"

	zk, controller, admin := free(), free(), free()
	defer serve("zookeeper --listen " + zk)()
	testenv.Eventually(t, "ZooKeeper", func() bool { return fourLetters(zk, "srvr") != "" })
	defer serve("run --broker-id 900 --zookeeper " + zk + " --admin " + controller)()
	answers(controller, "/metrics", gauge+"activecontrollercount 1\n")
	defer serve("broker --ids 1 --zookeeper " + zk)()
	answers(controller, "/metrics", gauge+"activebrokercount 1\n")

	defer serve("dev --topic t:3:1 --admin " + admin)()
	answers(admin, "/metrics", gauge+"globalpartitioncount 3\n")
	printedBy(t, "fault", "kill", "2", "--admin", admin)
	answers(admin, "/metrics", gauge+"offlinepartitionscount 1\n")

	if _, exit := start("dev --brokers 0"); exit() != 2 {
		t.Error("a usage error has another exit code")
	}
}

// The lines are more than a pipe holds, and are read only when dev has been told to stop.
func TestDevKeepsLinesForALateReader(t *testing.T) {
	const partitions = 1000
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	cmd := testenv.Command(t.Context(), installed(t), "dev", "-o", "json", "--topic", fmt.Sprintf("wide:%d:3", partitions))
	cmd.Stdout = w
	exit := startProgram(t, cmd)
	w.Close()
	lines := bufio.NewScanner(r)
	admin := nextMatch(t, lines, `"admin":"([^"]+)"`)
	resp, err := http.Post("http://"+admin+"/fixture/faults", "application/json", strings.NewReader(`{"op":"kill","broker":2}`))
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	changes := 0
	for lines.Scan() {
		changes += strings.Count(lines.Text(), "(broker 2 left the cluster)")
	}
	if code := exit(); changes != partitions || code != 0 {
		t.Errorf("%d changes, exit code %d", changes, code)
	}
}
