package clusteradmin

import (
	"testing"
	"time"
)

// A broker may answer an election only when the request's timeout ends. The tool must still be
// waiting then.
func TestElectionIsAnsweredBeforeTheToolGivesUp(t *testing.T) {
	if got := (ByRequest{Timeout: 30 * time.Second}).electionRequest(Election{}).TimeoutMillis; got != 27_000 {
		t.Errorf("the broker may take %d ms of the tool's 30000, want 27000", got)
	}
}
