// Package refusal reports the requests that brokers will refuse however often they are sent. Clients
// retry those in silence, or only log them, so that a test hangs without a reason.
package refusal

import (
	"fmt"
	"sync"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// maxReports bounds the memory and the output that clients can cause, since they choose their ids.
const maxReports = 100

// Reports remembers what the brokers of one process have reported. The zero value is ready, and safe
// for concurrent use.
type Reports struct {
	// Note, if set, gets each new sentence. It must not block.
	Note func(by kafka.BrokerID, sentence string)

	mu   sync.Mutex
	seen map[string]bool
}

// Add returns the sentence for a refusal, or "" if that has been reported before. The reason follows
// the client's name, and ends with the remedy.
func (r *Reports) Add(by kafka.BrokerID, clientID, reason string) string {
	sentence := fmt.Sprintf("client %.255q %s", clientID, reason)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.seen[sentence] || len(r.seen) == maxReports {
		return ""
	}
	if r.seen == nil {
		r.seen = map[string]bool{}
	}
	r.seen[sentence] = true
	if len(r.seen) == maxReports {
		sentence += " (further refusals are not reported)"
	}
	if r.Note != nil {
		r.Note(by, sentence)
	}
	return sentence
}

// Reset forgets what has been reported.
func (r *Reports) Reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.seen = nil
}
