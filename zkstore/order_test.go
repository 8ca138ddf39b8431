package zkstore_test

import (
	"sync"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// A standby sets a watch on /controller and reads it in one call. If the data were
// read first, a deletion in between would go unseen, and no controller would be elected.
func TestDataAreNoOlderThanTheWatch(t *testing.T) {
	opt := embedded(t, zkserver.Options{})
	opt.SessionTimeout = time.Minute
	s, other := open(t, opt, func(zkpaths.Notice) {}), open(t, opt, nil)
	for round := range 500 {
		mustApply(t, other, zkpaths.Unfenced, create("/node", ""))
		var deleter sync.WaitGroup
		deleter.Go(func() {
			if _, err := other.Write(t.Context(), zkpaths.Unfenced, []zkpaths.Write{remove("/node", 0)}); err != nil {
				t.Error(err)
			}
		})
		nodes := read(t, s, watched(zkpaths.Exists, "/node"), get("/node"))
		deleter.Wait()
		if nodes[0].Code == zkpaths.NoNode && nodes[1].Code == zkpaths.OK {
			t.Fatalf("round %d: the data are from before the deletion, the watch from after it", round)
		}
	}
}
