package krafttest

import (
	"os"
	"testing"
)

// Full skips the test unless TEST_KRAFT is "full".
func Full(t testing.TB) {
	t.Helper()
	if os.Getenv("TEST_KRAFT") != "full" {
		t.Skip("one of the long tests with a real KRaft controller; set TEST_KRAFT=full or run make kraft")
	}
}
