package filelock

import "os"

var system locker = openFileLocks{}

// openFileLocks belong to the open file, so the kernel does all the work.
type openFileLocks struct{}

const setOpenFileLock = 37 // F_OFD_SETLK

func (openFileLocks) try(f *os.File, shared bool) error { return fcntl(f, setOpenFileLock, shared) }

func (openFileLocks) close(f *os.File) error { return f.Close() }

// UseProcessLocks switches to the locks of macOS until restore is called. It is for tests that do
// not run in parallel.
func UseProcessLocks() (restore func()) {
	system = &processLocks{}
	return func() { system = openFileLocks{} }
}
