package kraftprocess

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// process is one run of a JVM.
type process struct {
	cmd     *exec.Cmd
	out     *output
	stopped atomic.Bool
	done    chan struct{}
	exit    *ExitError // set when done is closed
}

// launch runs a main class of Kafka in o.Dir. Errors call the process name.
func launch(o Options, name string, args ...string) (*process, error) {
	file, err := os.OpenFile(filepath.Join(o.Dir, logFile), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, fileError(o.Dir, err)
	}
	cmd := exec.Command(o.Kafka.Java, append(o.jvmFlags(), args...)...)
	p := &process{cmd: cmd, out: newOutput(file), done: make(chan struct{})}
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = o.Dir, environment(), p.out, p.out
	cmd.WaitDelay = 5 * time.Second
	started := make(chan error, 1)
	go func() {
		// Linux kills the child when the thread that started it ends.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		defer close(p.done)
		defer file.Close()
		release, err := startTied(cmd)
		if started <- err; err != nil {
			return
		}
		cmd.Wait()
		release()
		p.out.Write([]byte("\n")) // ends an unfinished line
		p.exit = p.explain(o, name)
	}()
	if err := <-started; err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	return p, nil
}

func (o Options) jvmFlags() []string {
	return []string{
		fmt.Sprintf("-Xms%dk", min(o.Heap, 64<<20)>>10),
		fmt.Sprintf("-Xmx%dk", o.Heap>>10),
		"-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xshare:auto", // start quickly
		"-XX:+ExitOnOutOfMemoryError", "-Xlog:gc:stdout:tags",
		"-XX:-UsePerfData", "-Djava.io.tmpdir=.", // no files outside Dir
		"-Djdk.net.hosts.file=" + hostsFile, // replaces DNS
		"-Dlog4j.configuration=file:" + log4jFile,
		"-cp", filepath.Join(o.Kafka.Libs, "*"),
	}
}

// stop sends SIGTERM, then SIGKILL when grace has passed, and waits for the end.
func (p *process) stop(grace time.Duration) {
	p.stopped.Store(true)
	if grace > 0 {
		p.cmd.Process.Signal(syscall.SIGTERM)
		select {
		case <-p.done:
		case <-time.After(grace):
		}
	}
	p.cmd.Process.Kill()
	<-p.done
}

// err returns why the process has ended, or nil while it runs.
func (p *process) err() error {
	select {
	case <-p.done:
		return p.exit
	default:
		return nil
	}
}

// explain works out why the process ended.
func (p *process) explain(o Options, name string) *ExitError {
	status, _ := p.out.snapshot()
	entry := fatalEntry(status)
	logged := func(texts ...string) bool {
		for _, text := range texts {
			if e, ok := status.Find(text); ok {
				entry = e
				return true
			}
		}
		return false
	}
	var reason error
	var text string
	switch signal := endingSignal(p.cmd.ProcessState); {
	case p.stopped.Load():
		reason, text = ErrStopped, "was stopped"
	case logged("OutOfMemoryError: Java heap", "Too small maximum heap", "GC triggered before VM initialization"):
		reason, text = ErrOutOfHeap, fmt.Sprintf("ran out of heap (%d MB)", o.Heap>>20)
	case logged("No space left on device", "quota exceeded") || p.out.diskFull || isFull(o.Dir):
		reason, text = ErrNoSpace, fmt.Sprintf("ended: %v", noSpace(o.Dir))
	case logged("insufficient memory for the Java", "Could not reserve enough space", "unable to create native thread", "Too many open files"):
		reason, text = ErrResources, fmt.Sprint("ran ", ErrResources)
	case logged("Address already in use"):
		reason, text = ErrPortInUse, fmt.Sprintf("ended: %v", portInUse(loopback(o.Port)))
	case signal == syscall.SIGKILL:
		reason, text = ErrKilled, "was killed by signal 9: if nobody sent it, the system ran out of memory"
	case signal != 0:
		reason, text = ErrKilled, fmt.Sprintf("was killed by signal %d (%v)", int(signal), signal)
	case logged("NoClassDefFoundError", "Could not find or load main class"):
		reason, text = ErrKafka, fmt.Sprintf("lacks a jar in %s (%v): %s", o.Kafka.Libs, entry, kafkaRemedy)
	default:
		text = strings.TrimSuffix(fmt.Sprintf("ended with %v: %v", p.cmd.ProcessState, entry), ": ")
	}
	return &ExitError{Reason: reason, Entry: entry, text: name + " " + text}
}

// fatalEntry returns the entry most likely to explain an exit.
func fatalEntry(s Status) Entry {
	// The fatal fault that follows an aborted copy does not repeat its exception.
	for _, text := range []string{"Aborting the metadata migration", "Encountered fatal fault"} {
		if e, ok := s.Find(text); ok {
			return e
		}
	}
	if e, ok := s.LastError(); ok {
		return e
	}
	e, _ := s.last(func(e Entry) bool { return e.Level == "" })
	return e
}

// endingSignal returns the signal that ended a JVM, or 0.
func endingSignal(state *os.ProcessState) syscall.Signal {
	if state == nil {
		return 0
	}
	if status, ok := state.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return status.Signal()
	}
	if n := state.ExitCode() - 128; n > 0 && n < 32 { // the JVM handled it
		return syscall.Signal(n)
	}
	return 0
}
