//go:build unix

package testenv

import (
	"errors"
	"os"
	"syscall"
	"testing"
)

const sigStop, sigCont = syscall.SIGSTOP, syscall.SIGCONT

// canBind does not listen. A child that another test is just starting would inherit the listener
// until its exec, and the port would still be taken when the caller binds it.
func canBind(port int) bool {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		return false
	}
	defer syscall.Close(fd)
	syscall.CloseOnExec(fd)
	return syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1) == nil &&
		syscall.Bind(fd, &syscall.SockaddrInet4{Port: port, Addr: [4]byte{127, 0, 0, 1}}) == nil
}

// FillPipe writes to the end of an os.Pipe until it has no room.
func FillPipe(t testing.TB, w *os.File) {
	t.Helper()
	raw, err := w.SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) { // os.Pipe has made it nonblocking
			for full := error(nil); !errors.Is(full, syscall.EAGAIN); {
				_, full = syscall.Write(int(fd), []byte{'\n'})
			}
		})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// PeakMemory returns the largest resident size of a process that has ended: KiB on Linux, bytes on macOS.
func PeakMemory(state *os.ProcessState) float64 {
	return float64(state.SysUsage().(*syscall.Rusage).Maxrss)
}
