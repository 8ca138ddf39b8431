//go:build !unix

package filelock

import "os"

// Supported reports whether files are locked on this system.
const Supported = false

var system locker = noLocks{}

type noLocks struct{}

func (noLocks) try(*os.File, bool) error { return nil }

func (noLocks) close(f *os.File) error { return f.Close() }
