//go:build unix

package kraftprocess

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err, reason error, text string) {
	t.Helper()
	if err == nil || reason != nil && !errors.Is(err, reason) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v; want the reason %v and %q", err, reason, text)
	}
}

// fakeJava returns a JAVA_HOME whose java is a shell script.
func fakeJava(t *testing.T, script string) string {
	home := t.TempDir()
	must(t, os.Mkdir(home+"/bin", 0o700))
	must(t, os.WriteFile(home+"/bin/java", []byte("#!/bin/sh\n"+script), 0o700))
	return home
}

const serve = `log INFO "Kafka Server started"; exec sleep 600`

// scripted returns options with which a shell script stands in for kafka.Kafka.
func scripted(t *testing.T, script string) Options {
	home := fakeJava(t, `log() { echo "[2025-01-01 00:00:00,000] $1 Class: $2"; }
case "$*" in *StorageTool*) mkdir data && : >data/meta.properties; exit;; esac
`+script)
	port := testenv.FreePort(t)
	return Options{Kafka: Installation{Java: home + "/bin/java"}, Dir: t.TempDir() + "/kraft", ClusterID: "id", Port: port}
}

func started(t *testing.T, o Options) *Controller {
	c, err := Start(t.Context(), o)
	must(t, err)
	t.Cleanup(c.Kill)
	return c
}

func TestRestart(t *testing.T) {
	for _, name := range []string{"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS", "KAFKA_OPTS", "JMX_PORT", "CLASSPATH"} {
		t.Setenv(name, "inherited")
	}
	o := scripted(t, `env; cat controller.properties
grep -q ^a= controller.properties && echo "[gc] GC(0) Pause Young (x) 50M->40M(61M) 1ms"
`+serve)
	o.Properties = map[string]string{"a": "first", "b": "kept"}
	c := started(t, o)
	logged := func(want map[string]bool) {
		t.Helper()
		for text, want := range want {
			if _, got := c.Status().Find(text); got != want {
				t.Errorf("%q logged: %v", text, got)
			}
		}
	}
	logged(map[string]bool{"PATH=": true, "inherited": false, "a=first": true, "voters=" + c.Voters(): true})
	first := c.current.Load()
	must(t, c.Restart(t.Context(), map[string]string{"a": "", "c": "added"}))
	logged(map[string]bool{"a=first": false, "b=kept": true, "c=added": true})
	wantError(t, first.err(), ErrStopped, "was stopped")
	must(t, c.Err())
	if signal := endingSignal(first.cmd.ProcessState); signal != syscall.SIGTERM || c.HeapPeak() != 40<<20 || len(o.Properties) != 2 {
		t.Errorf("signal %v, peak heap %d, the caller's properties %v", signal, c.HeapPeak(), o.Properties)
	}
	if text, _ := os.ReadFile(c.LogFile()); strings.Count(string(text), "Server started") != 2 {
		t.Errorf("log file:\n%s", text)
	}
	if info, err := os.Stat(o.Dir); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("folder: %v, %v", info, err)
	}
}

func TestExit(t *testing.T) {
	for _, tc := range []struct {
		script string
		reason error
		want   string
	}{
		{`echo Terminating due to java.lang.OutOfMemoryError: Java heap space; exit 3`, ErrOutOfHeap, "256 MB"},
		{`log ERROR write; echo java.io.IOException: No space left on device; exit 1`, ErrNoSpace, "free some space"},
		{`log ERROR bind; echo a.B: c; echo Caused by: java.net.BindException: Address already in use; exit 1`, ErrPortInUse, "127.0.0.1"},
		{`echo "# There is insufficient memory for the Java Runtime Environment to continue."; exit 1`, ErrResources, "memory"},
		{`log ERROR open; echo java.io.IOException: Too many open files; exit 1`, ErrResources, "file descriptors"},
		{`kill -9 $$`, ErrKilled, "signal 9"},
		{`exit 143`, ErrKilled, "signal 15"},
		{`printf unfinished; exit 2`, nil, "exit status 2: unfinished"},
		{`log ERROR "Aborting the metadata migration"; echo a.B: why; log ERROR "Encountered fatal fault"; exit 1`, nil, "a.B: why"},
	} {
		_, err := Start(t.Context(), scripted(t, tc.script))
		wantError(t, err, tc.reason, tc.want)
	}
}

func TestFullDisk(t *testing.T) {
	if _, err := os.Stat("/dev/full"); err != nil {
		t.Skip("this system has no /dev/full")
	}
	for _, name := range []string{propertiesFile, logFile, "probe"} {
		o := scripted(t, "echo failed; exit 1")
		must(t, os.MkdirAll(o.Dir+"/data", 0o700))
		must(t, os.WriteFile(o.Dir+"/data/meta.properties", nil, 0o600))
		must(t, os.Symlink("/dev/full", filepath.Join(o.Dir, name)))
		_, err := Start(t.Context(), o)
		wantError(t, err, ErrNoSpace, o.Dir)
	}
}

func TestPortInUse(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	o := scripted(t, serve)
	o.Port = l.Addr().(*net.TCPAddr).Port
	_, err = Start(t.Context(), o)
	wantError(t, err, ErrPortInUse, l.Addr().String())
}

func TestStopKillsAChildThatIgnoresSIGTERM(t *testing.T) {
	p := started(t, scripted(t, `trap "" TERM; `+serve)).current.Load()
	p.stop(time.Millisecond)
	if signal := endingSignal(p.cmd.ProcessState); signal != syscall.SIGKILL {
		t.Errorf("ended by %v", signal)
	}
}

func TestCanceledStartLeavesNoChild(t *testing.T) {
	for _, step := range []string{"format", "start"} {
		fifo := t.TempDir() + "/pid"
		must(t, syscall.Mkfifo(fifo, 0o600))
		hang := fmt.Sprintf("echo $$ >'%s'; exec sleep 600", fifo)
		o := scripted(t, hang)
		if step == "format" {
			o.Kafka.Java = fakeJava(t, hang) + "/bin/java"
		}
		ctx, cancel := context.WithCancel(t.Context())
		var pid int
		go func() {
			text, _ := os.ReadFile(fifo)
			fmt.Sscan(string(text), &pid)
			cancel()
		}()
		_, err := Start(ctx, o)
		wantError(t, err, context.Canceled, "KRaft controller")
		if err := syscall.Kill(pid, 0); !errors.Is(err, syscall.ESRCH) {
			t.Errorf("%s: process %d: %v", step, pid, err)
		}
	}
}

// The test runs itself as the parent. Its child holds a pipe open while it lives.
func TestChildDiesWithParent(t *testing.T) {
	ways := map[string]func(*exec.Cmd) (func(), error){"native": startTied, "watchdog": startWatched}
	if start := ways[os.Getenv("TEST_QUORUM_PARENT")]; start != nil {
		child := exec.Command("sleep", "120")
		child.Stdout = os.Stdout
		release, err := start(child)
		must(t, err)
		fmt.Println("started")
		child.Wait()
		release()
		return
	}
	for name, start := range ways {
		r, w, err := os.Pipe()
		must(t, err)
		defer r.Close()
		parent := exec.Command(os.Args[0], "-test.run=^TestChildDiesWithParent$")
		parent.Env, parent.Stdout = append(os.Environ(), "TEST_QUORUM_PARENT="+name, "TMPDIR="+t.TempDir()), w
		must(t, errors.Join(parent.Start(), w.Close()))
		line, _ := bufio.NewReader(r).ReadString('\n')
		parent.Process.Kill()
		parent.Wait()
		must(t, r.SetReadDeadline(time.Now().Add(time.Minute)))
		if _, err := io.ReadAll(r); err != nil || line != "started\n" {
			t.Errorf("%s: the parent said %q; waiting for the child's end: %v", name, line, err)
		}

		// After release the pid may belong to another process, which must be spared.
		child := exec.Command("sleep", "120")
		release, err := start(child)
		must(t, err)
		release()
		child.Process.Signal(syscall.SIGTERM)
		if child.Wait(); endingSignal(child.ProcessState) != syscall.SIGTERM {
			t.Errorf("%s: after release: %v", name, child.ProcessState)
		}
	}
}
