//go:build !linux

package testenv

import (
	"os"
	"testing"
)

// Terminal skips the test, because each system opens a pseudo-terminal in its own way.
func Terminal(t testing.TB) (terminal *os.File, screen func() string) {
	t.Skip("needs a pseudo-terminal of Linux")
	return nil, nil
}
