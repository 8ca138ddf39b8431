//go:build !linux

package filelock

import "os"

// TryLock does nothing: files are locked only on Linux.
func TryLock(*os.File) error { return nil }

// TryShare does nothing, like TryLock.
func TryShare(*os.File) error { return nil }
