package decide

import (
	"errors"

	"github.com/zkcontroller/zkcontroller/internal/rules/health"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// DeletionNotes has a znode for each topic of which brokers have yet to delete replicas that a reassignment removed.
// It exists only while there is one. Below /admin, Kafka's security migration tool sets its ACL too.
const DeletionNotes = zkpaths.Admin + "/zkcontroller_delete_replicas"

// ErrTopicUnreadable means that a topic's znode cannot be decoded, so it must not be overwritten.
var ErrTopicUnreadable = errors.New("the topic znode is unreadable; repair it first")

// WhyNotResumable returns why a stored move cannot continue, or "".
func WhyNotResumable(p *statemachine.Partition) string {
	if why := health.Contradiction(p.Assignment); why != "" {
		return why
	}
	if !p.HasLeadership {
		return "the partition has no readable state"
	}
	return ""
}
