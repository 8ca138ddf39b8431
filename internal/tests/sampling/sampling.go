// Package sampling keeps "make test" short: long enumerations run a fixed sample of their cases,
// unless TEST_FULL is set. A test that samples must be selected by "make test-full" or
// "make test-real", which set it. Unlike testenv, this package imports nothing of the module.
package sampling

import "os"

// Off reports whether TEST_FULL is set.
func Off() bool { return os.Getenv("TEST_FULL") != "" }

// Every returns the distance between the cases of a sample: n, or 1 with TEST_FULL.
func Every(n int) int {
	if Off() {
		return 1
	}
	return n
}
