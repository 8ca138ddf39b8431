// Package platform refuses what the operating system cannot do.
package platform

import (
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"
)

// ErrWindows is wrapped by the errors of CheckDataFolder.
var ErrWindows = errors.New("not supported on Windows")

var pretended atomic.Bool

// CheckDataFolder returns an error on Windows. Whatever keeps a server's data on disk calls it
// before it creates anything. what names the flag or setting, and remedy is an imperative.
func CheckDataFolder(what, remedy string) error {
	if runtime.GOOS != "windows" && !pretended.Load() {
		return nil
	}
	return fmt.Errorf("%s is %w: data on disk is safe only with Unix's way of locking, renaming and syncing files; %s, or use WSL or a Linux container",
		what, ErrWindows, remedy)
}

// PretendWindows makes CheckDataFolder refuse on any system until restore is called. It is for
// tests that do not run in parallel.
func PretendWindows() (restore func()) {
	pretended.Store(true)
	return func() { pretended.Store(false) }
}
