package timeline

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
)

// The texts are those of released versions, so they are spelled out.
func TestReasonsOfImportedTransactions(t *testing.T) {
	inferred := Event{Cause: &cause.Cause{Inferred: true}}
	for _, tc := range []struct {
		event         Event
		because, want string
	}{
		{inferred, "broker 2 left: its registration ended with its session 2ms earlier", "broker 2 left the cluster: its ZooKeeper session ended"},
		{inferred, "broker 12 left: its registration was deleted 1m3s earlier", "broker 12 left the cluster: its registration was deleted"},
		{inferred, "topic earlier was created 0s earlier", "topic earlier was created"},
		{inferred, "the leader changed the ISR", "the leader changed the ISR"},
		{Event{Name: "SessionEnd", Writes: []Write{{Op: "delete", Path: "/brokers/ids/2"}}}, "session 0x1", "broker 2 left the cluster"},
		{Event{Name: "SessionEnd"}, "session 0x1", "session 0x1 ended"},
		{Event{Name: "Write"}, "session 0x1", "session 0x1 wrote"},
	} {
		tc.event.addTransaction(&eventlog.Txn{Because: tc.because})
		if got := tc.event.Reason(); got != tc.want {
			t.Errorf("%q: got %q, want %q", tc.because, got, tc.want)
		}
	}
}

func TestFailureInWords(t *testing.T) {
	for logged, want := range map[string]string{
		"state change failed: no replica of [1 2] can be elected (offline election, ISR [2])":    "none of the replicas [1,2] can become the leader while the ISR is [2]",
		"state change failed: no replica of [12 3] can be elected (preferred election, ISR [3])": "broker 12, the preferred replica, is unavailable or not in the ISR [3]",
		"state change failed: none of the replicas [1 2 3] is alive":                             "none of the replicas [1,2,3] is alive",
		"KAFKA_STORAGE_ERROR": "KAFKA_STORAGE_ERROR",
	} {
		if got := (Failure{Error: logged}).Words(); got != want {
			t.Errorf("%q reads %q", logged, got)
		}
	}
}
