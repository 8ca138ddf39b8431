//go:build unix

package filelock

import (
	"errors"
	"io"
	"os"
	"syscall"
)

// Supported reports whether files are locked on this system.
const Supported = true

// fcntl locks the whole file with the given command, which must be one that does not wait.
func fcntl(f *os.File, command int, shared bool) error {
	lock := syscall.Flock_t{Type: syscall.F_WRLCK, Whence: io.SeekStart}
	if shared {
		lock.Type = syscall.F_RDLCK
	}
	err := syscall.FcntlFlock(f.Fd(), command, &lock)
	if errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.EACCES) {
		return ErrHeld
	}
	return err
}
