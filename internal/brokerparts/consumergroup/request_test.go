package consumergroup

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// kbin would leave a longer name out of the member's record, which then could not be loaded.
func TestTopicNameMustFitIntoARecord(t *testing.T) {
	for length, refused := range map[int]bool{32_767: false, 32_768: true} {
		req := &kmsg.ConsumerGroupHeartbeatRequest{Group: "g", Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
			SubscribedTopicNames: []string{"t", strings.Repeat("x", length)}}
		if refusal := new(Config).CheckHeartbeat(req); (refusal != nil) != refused {
			t.Errorf("a name of %d bytes: got %v", length, refusal)
		}
	}
}
