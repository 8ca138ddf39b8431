//go:build unix

package filelock

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
)

const probeVariable = "FILELOCK_TEST_PROBE"

// TestMain can act as another process. That one takes the strongest lock that it gets, by the
// same call as Java, says which, and holds it until its input ends.
func TestMain(m *testing.M) {
	path := os.Getenv(probeVariable)
	if path == "" {
		os.Exit(m.Run())
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	switch {
	case err != nil:
		fmt.Println("error")
	case fcntl(f, syscall.F_SETLK, false) == nil:
		fmt.Println("exclusive")
	case fcntl(f, syscall.F_SETLK, true) == nil:
		fmt.Println("shared")
	default:
		fmt.Println("none")
	}
	os.Stdin.Read(make([]byte, 1))
	f.Close()
}

type rig struct {
	*testing.T
	locker
	path string
}

// eachLocker runs a test with this system's locks and with those of macOS.
func eachLocker(t *testing.T, test func(rig)) {
	for name, l := range map[string]locker{"system": system, "process": &processLocks{}} {
		t.Run(name, func(t *testing.T) { test(rig{t, l, filepath.Join(t.TempDir(), ".lock")}) })
	}
}

func (r rig) want(err, want error) {
	r.Helper()
	if !errors.Is(err, want) {
		r.Fatalf("got %v, want %v", err, want)
	}
}

func (r rig) open(path string) *os.File {
	r.Helper()
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	r.want(err, nil)
	r.Cleanup(func() { r.close(f) })
	return f
}

// otherGets starts another process, checks which lock it gets, and returns a function that ends it.
func (r rig) otherGets(want string) (end func()) {
	r.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), probeVariable+"="+r.path, "GORACE=atexit_sleep_ms=0")
	in, err := cmd.StdinPipe()
	r.want(err, nil)
	out, err := cmd.StdoutPipe()
	r.want(err, nil)
	r.want(cmd.Start(), nil)
	var got string
	if _, err := fmt.Fscanln(out, &got); got != want {
		r.Errorf("another process gets %q (%v), want %s", got, err, want)
	}
	end = func() { in.Close(); cmd.Wait() }
	r.Cleanup(end)
	return end
}

func TestHeldByAnotherProcess(t *testing.T) {
	eachLocker(t, func(r rig) {
		f := r.open(r.path)
		end := r.otherGets("exclusive")
		r.want(r.try(f, false), ErrHeld)
		r.want(r.try(f, true), ErrHeld)
		end()
		r.want(r.try(r.open(r.path), false), nil)
	})
}

func TestLockOutlivesOtherDescriptors(t *testing.T) {
	eachLocker(t, func(r rig) {
		holder := r.open(r.path)
		r.want(r.try(holder, false), nil)
		r.want(r.try(holder, false), nil)
		r.want(os.Link(r.path, r.path+".link"), nil)
		second := r.open(r.path + ".link")
		r.want(r.try(second, false), ErrHeld)
		r.want(r.try(second, true), ErrHeld)
		r.want(r.close(second), nil)
		r.want(r.close(r.open(r.path)), nil)
		r.otherGets("none")()

		r.want(r.close(holder), nil)
		r.otherGets("exclusive")()
		r.want(second.Close(), os.ErrClosed)
		r.want(r.try(r.open(r.path), false), nil)
	})
}

func TestSharedLockEndsWithItsLastHolder(t *testing.T) {
	eachLocker(t, func(r rig) {
		a, b := r.open(r.path), r.open(r.path)
		r.want(r.try(a, true), nil)
		r.want(r.try(b, true), nil)
		r.want(r.try(a, false), ErrHeld)
		r.want(r.close(a), nil)
		r.otherGets("shared")()
		r.want(r.close(b), nil)
		r.otherGets("exclusive")()
	})
}
