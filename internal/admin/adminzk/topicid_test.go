package adminzk

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestRandomTopicIDs(t *testing.T) {
	seen := map[kafka.TopicID]bool{}
	for range 2000 {
		id := RandomTopicID()
		if seen[id] || id[6]>>4 != 4 || id[8]>>6 != 2 || strings.HasPrefix(id.String(), "-") {
			t.Fatalf("bad id %s", id)
		}
		seen[id] = true
	}
}
