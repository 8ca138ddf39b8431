// Package filelock takes advisory locks that conflict with those of Java's FileChannel, and so
// with Kafka's. On Windows it does nothing.
//
// A file that may be locked anywhere in this process must be closed with Close, even by code that
// takes no lock itself. Otherwise the lock is lost on macOS.
package filelock

import (
	"errors"
	"os"
)

// ErrHeld means that the lock is held through another open file, in this process or another.
var ErrHeld = errors.New("it is held")

// A locker is one system's kind of lock.
type locker interface {
	try(f *os.File, shared bool) error
	close(f *os.File) error
}

// TryLock locks f until Close. It returns ErrHeld instead of waiting.
func TryLock(f *os.File) error { return system.try(f, false) }

// TryShare is like TryLock, but f may be read-only, and others may share the lock.
func TryShare(f *os.File) error { return system.try(f, true) }

// Close closes f and releases its lock, if it has one. Other locks on the same file remain.
func Close(f *os.File) error { return system.close(f) }
