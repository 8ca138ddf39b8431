package clusteradmin

import (
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/security/clientconfig"
)

// A broker may answer an election only when the request's timeout ends. The tool must still be
// waiting then.
func TestElectionIsAnsweredBeforeTheToolGivesUp(t *testing.T) {
	if got := (ByRequest{Timeout: 30 * time.Second}).electionRequest(Election{}).TimeoutMillis; got != 27_000 {
		t.Errorf("the broker may take %d ms of the tool's 30000, want 27000", got)
	}
}

// A request that names no partition is for all of them, and an unclean election loses records.
func TestElectNeededAsksForNothingIfNothingIsNeeded(t *testing.T) {
	client, err := NewClient("127.0.0.1:1", time.Minute, clientconfig.Config{})
	if err != nil {
		t.Fatal(err)
	}
	client.Close() // any request now fails
	if results, err := (ByRequest{Client: client}).ElectNeeded(t.Context(), Election{unclean: true}); results != nil || err != nil {
		t.Errorf("got %v, %v; want no request", results, err)
	}
}
