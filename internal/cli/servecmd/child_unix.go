//go:build unix

package servecmd

import (
	"os"
	"syscall"
)

var userSignals = []os.Signal{syscall.SIGUSR1, syscall.SIGUSR2}
