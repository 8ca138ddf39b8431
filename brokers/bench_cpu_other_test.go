//go:build !unix

package brokers_test

import (
	"testing"
	"time"
)

func processorTime(tb testing.TB) time.Duration {
	tb.Skip("measuring processor time needs getrusage")
	return 0
}
