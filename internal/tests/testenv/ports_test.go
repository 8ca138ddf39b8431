package testenv_test

import (
	"sync"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// No caller gets a port that another one got a moment ago and has not
// opened yet.
func TestFreePortsDiffer(t *testing.T) {
	const askers, each = 8, 25
	var mu sync.Mutex
	given := map[int]bool{}
	var all sync.WaitGroup
	for range askers {
		all.Go(func() {
			for range each {
				port := testenv.FreePort(t)
				mu.Lock()
				if given[port] {
					t.Errorf("port %d was given twice", port)
				}
				given[port] = true
				mu.Unlock()
			}
		})
	}
	all.Wait()
}

// Together these tests take more ports than there are.
func TestPortsAreReleasedWhenATestEnds(t *testing.T) {
	for range 30 {
		t.Run("a hundred ports", func(t *testing.T) {
			for range 100 {
				testenv.FreePort(t)
			}
		})
	}
}
