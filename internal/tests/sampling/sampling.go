// Package sampling keeps tests short: long enumerations run a fixed sample of their cases, unless
// TEST_FULL is set, as it is by "make test-full". Likewise, generators use fixed seeds unless
// TEST_SEED is set.
// Unlike testenv, this package imports nothing of the module.
package sampling

import (
	"fmt"
	"iter"
	"os"
	"strconv"
)

// Off reports whether TEST_FULL is set.
func Off() bool { return os.Getenv("TEST_FULL") != "" }

// Every returns the distance between the cases of a sample: n, or 1 with TEST_FULL.
func Every(n int) int {
	if Off() {
		return 1
	}
	return n
}

// Seed returns n, plus TEST_SEED if that is set. "make soak" sets it, and runs the tests that call Seed or Seeds.
func Seed(n uint64) uint64 {
	text := os.Getenv("TEST_SEED")
	if text == "" {
		return n
	}
	offset, err := strconv.ParseUint(text, 10, 62)
	if err != nil {
		panic(fmt.Sprintf("TEST_SEED=%s: give a number from 0 to 2^62-1", text))
	}
	return offset + n
}

// Seeds yields count seeds, beginning with Seed(0).
func Seeds(count uint64) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for n := uint64(0); n < count && yield(Seed(n)); n++ {
		}
	}
}
