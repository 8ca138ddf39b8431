//go:build !linux

package memorycap

import "testing"

// Run skips the test.
func Run(t *testing.T, _ uint64, _ func()) {
	t.Skip("only Linux applies RLIMIT_DATA to Go's heap")
}
