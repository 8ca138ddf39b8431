package zkserver

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
)

// steppedJournal makes as much durable in each Sync as the test says. Once closed, it fails.
type steppedJournal chan int64

func (steppedJournal) Append(*zkwire.Txn) {}
func (steppedJournal) Close() error       { return nil }

func (j steppedJournal) Sync() (int64, error) {
	zxid, ok := <-j
	if !ok {
		return 0, errors.New("the disk has failed")
	}
	return zxid, nil
}

// Four writes of two clients wait for the disk, which confirms them in any portions and may fail at
// any point. After each step, exactly the durable writes have been answered or shown to a watcher.
func TestWritesInFlightAreConfirmedInAnyPortions(t *testing.T) {
	const writes = 4
	for path := range choices.All() {
		synctest.Test(t, func(t *testing.T) {
			s, err := New(Options{Clock: NewManualClock()})
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			first, watcher := dial(t, s, time.Minute), dial(t, s, time.Minute)
			writers := []*rawClient{dial(t, s, time.Minute), dial(t, s, time.Minute)}
			for i := range writes {
				watcher.do(zkwire.OpExists, watchBody(fmt.Sprint("/", i)))
			}
			received := map[*rawClient]*atomic.Int64{}
			for _, c := range append(writers, watcher) {
				frames := new(atomic.Int64)
				received[c] = frames
				go func() {
					for _, err := c.frame(); err == nil; _, err = c.frame() {
						frames.Add(1)
					}
				}()
			}
			synctest.Wait()
			disk, base := make(steppedJournal), int64(0)
			fail := sync.OnceFunc(func() { close(disk) })
			defer fail() // or Close would wait for the disk
			s.Look(func(tree *Tree) {
				s.disk.log, s.disk.appended, s.disk.durable = disk, tree.Zxid(), tree.Zxid()
				base = tree.Zxid() + 1
			})
			// The connection of the first write does the Sync, and reads no request meanwhile.
			first.write(first.request(zkwire.OpCreate, createBody("/first", "", 0)))
			synctest.Wait()
			var by []*rawClient
			for i := range writes {
				c := writers[path.Pick(len(writers))]
				by = append(by, c)
				c.write(c.request(zkwire.OpCreate, createBody(fmt.Sprint("/", i), "", 0)))
				synctest.Wait()
			}
			check := func(durable int) {
				synctest.Wait()
				want := map[*rawClient]int64{watcher: int64(durable)}
				for _, c := range by[:durable] {
					want[c]++
				}
				for c, frames := range received {
					if frames.Load() != want[c] {
						t.Fatalf("%d writes are durable, and session %#x has received %d frames, want %d", durable, c.session, frames.Load(), want[c])
					}
				}
			}
			check(0)
			for durable := 0; durable < writes; {
				portion := path.Pick(writes - durable + 1)
				if portion == 0 {
					fail()
					check(durable)
					return
				}
				durable += portion
				disk <- base + int64(durable)
				check(durable)
			}
		})
	}
}
