package filelock

import (
	"errors"
	"io"
	"os"
	"syscall"
)

// openFileLock is F_OFD_SETLK. The lock belongs to the open file and conflicts with Java's locks.
const openFileLock = 37

// TryLock locks f until it is closed. It returns ErrHeld instead of waiting.
func TryLock(f *os.File) error { return try(f, syscall.F_WRLCK) }

// TryShare is like TryLock, but f may be read-only, and others may share the lock.
func TryShare(f *os.File) error { return try(f, syscall.F_RDLCK) }

func try(f *os.File, kind int16) error {
	err := syscall.FcntlFlock(f.Fd(), openFileLock, &syscall.Flock_t{Type: kind, Whence: io.SeekStart})
	if errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.EACCES) {
		return ErrHeld
	}
	return err
}
