//go:build !linux

package cluster

import "os"

// lockOpen does nothing: log directories are locked only on Linux.
func lockOpen(*os.File) error { return nil }
