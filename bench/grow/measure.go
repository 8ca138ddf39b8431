//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// cost holds CPU times in milliseconds and peaks of resident memory in MiB.
type cost [4]float64

const (
	commandCPU = iota
	commandMemory
	serverCPU
	serverMemory
)

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }

// play runs the chosen steps on a new cluster, and the changes that they build on.
func (s script) play(o options, sh shape, size int, chosen func(step) bool, report func(int, cost)) error {
	c, err := startCluster(o, s.flags, sh.topics(size), size)
	if err != nil {
		return err
	}
	defer c.close()
	var failures []error
	for i, st := range s.steps {
		if !slices.ContainsFunc(s.steps[i:], chosen) {
			break
		}
		if st.optional && !chosen(st) {
			continue
		}
		spent, err := c.measure(st)
		if err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", st.name, err))
		} else if chosen(st) {
			report(i, spent)
		}
	}
	return errors.Join(failures...)
}

// measure runs a step, and waits for the work that it leaves to the server.
func (c *cluster) measure(st step) (cost, error) {
	// Otherwise a step would pay for the garbage of the steps before it.
	if err := c.get("/debug/pprof/heap?gc=1"); err != nil {
		return cost{}, err
	}
	pid := c.server.Process.Pid
	if err := resetPeakMemory(pid); err != nil {
		return cost{}, err
	}
	begin, err := cpuTime(pid)
	if err != nil {
		return cost{}, err
	}
	c.spent = cost{}
	if err := st.run(c); err != nil {
		return cost{}, err
	}
	end, err := awaitIdle(pid)
	if err != nil {
		return cost{}, err
	}
	peak, err := peakMemory(pid)
	return cost{c.spent[commandCPU], c.spent[commandMemory], end - begin, peak}, err
}

// awaitIdle waits until a process hardly works, and returns its CPU time.
func awaitIdle(pid int) (float64, error) {
	const (
		window   = 30 * time.Millisecond
		patience = 2 * time.Minute
	)
	last, err := cpuTime(pid)
	for deadline := time.Now().Add(patience); err == nil; {
		if time.Now().After(deadline) {
			return 0, fmt.Errorf("the server is still busy after %v", patience)
		}
		time.Sleep(window)
		var now float64
		now, err = cpuTime(pid)
		if now-last < milliseconds(window)/20 && !runnable(pid) {
			return now, err
		}
		last = now
	}
	return 0, err
}

// runnable reports whether a thread wants a core. On a busy machine, it may get none for a while.
func runnable(pid int) bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
	return slices.ContainsFunc(threads, func(file string) bool {
		stat, _ := os.ReadFile(file) // the thread may have ended
		return strings.Contains(string(stat), ") R ")
	})
}

// cpuTime reads the clock that clock_getcpuclockid(3) names. Unlike /proc/PID/stat, it counts nanoseconds.
func cpuTime(pid int) (float64, error) {
	var t unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|2), &t)
	return milliseconds(time.Duration(t.Nano())), err
}

func resetPeakMemory(pid int) error {
	return os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0)
}

func peakMemory(pid int) (float64, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kib float64
	_, err = fmt.Sscan(rest, &kib)
	return kib / 1024, err
}
