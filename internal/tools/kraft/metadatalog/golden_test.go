package metadatalog_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/dumptest"
)

// To record the logs again:
//
//	REQUIRE_REAL=java,kafka TEST_KRAFT=full go test -C internal/tests/system ./kraft -run TestMetadataLog -rewrite-metadata-logs
func TestGolden(t *testing.T) {
	t.Run("M-066", func(t *testing.T) {
		seen := map[string]bool{}
		dumptest.Match(t, "testdata/kafka-3.9.1/migration", seen)
		dumptest.Match(t, "testdata/kafka-3.9.1/versions", seen)
		if len(seen) != 25 {
			t.Errorf("the logs have %d of 25 record types: %v", len(seen), seen)
		}
	})
}
