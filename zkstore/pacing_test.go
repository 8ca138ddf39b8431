package zkstore

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

var configsChanged = zkpaths.Notice{Type: zkpaths.NodeChildrenChanged, Path: zkpaths.ConfigChanges}

func TestWatcherOfBurstListsFewNamesAndMissesNone(t *testing.T) {
	for _, dir := range []string{zkpaths.ConfigChanges, zkpaths.ACLChanges, zkpaths.ExtendedACLChanges} {
		synctest.Test(t, func(t *testing.T) {
			must := func(_ any, err error) {
				if err != nil {
					t.Fatal(err)
				}
			}
			server, err := zkserver.New(zkserver.Options{})
			must(nil, err)
			defer server.Close()
			fired := make(chan struct{}, 1)
			s, err := Dial(t.Context(), Options{Servers: []string{"zookeeper:2181"}, SessionTimeout: 30 * time.Second, Dialer: server.Dial},
				func(zkpaths.Notice) { fired <- struct{}{} })
			must(nil, err)
			defer func() { must(nil, s.Close(t.Context())) }()
			create := func(op zkpaths.WriteOp, path string) {
				must(s.Write(t.Context(), zkpaths.Unfenced, []zkpaths.Write{{Op: op, Path: path}}))
			}
			var last, total int
			list := func() {
				nodes, err := s.Read(t.Context(), []zkpaths.Read{{Op: zkpaths.GetChildren, Path: dir, Watch: true}})
				must(nil, err)
				last = len(nodes[0].Children)
				total += last
			}
			listAfter := func(d time.Duration) {
				time.Sleep(d)
				synctest.Wait()
				if len(fired) > 0 {
					<-fired
					list()
				}
			}
			create(zkpaths.Create, zkpaths.Config)
			create(zkpaths.Create, dir)
			list()

			const burst = 1000
			for range burst {
				create(zkpaths.CreateSequential, dir+"/change_")
				listAfter(100 * time.Microsecond)
			}
			listAfter(burst * pausePerName)
			if last != burst || total > 15*burst {
				t.Errorf("%s: saw %d of %d changes, and listed %d names", dir, last, burst, total)
			}

			time.Sleep(time.Second)
			for i := range freeListings {
				create(zkpaths.CreateSequential, dir+"/change_")
				listAfter(0)
				if last != burst+i+1 {
					t.Errorf("%s: change %d after a quiet second has to wait", dir, i+1)
				}
			}
		})
	}
}

func TestWaitingNoticeIsNotOvertaken(t *testing.T) {
	for _, next := range []zkpaths.Notice{
		{Type: zkpaths.NodeChildrenChanged, Path: zkpaths.BrokerIDs},
		{Type: zkpaths.NodeDeleted, Path: zkpaths.ConfigChanges},
	} {
		synctest.Test(t, func(t *testing.T) {
			q, delivered := newNotices(), make(chan zkpaths.Notice, 2)
			go q.deliver(func(n zkpaths.Notice) { delivered <- n }, t.Context().Done())
			for range freeListings + 1 {
				q.listed(zkpaths.ConfigChanges, 1000)
				q.listed(zkpaths.BrokerIDs, 1000)
			}
			q.put(configsChanged)
			synctest.Wait()
			if len(delivered) > 0 {
				t.Fatal("the first notice has not waited")
			}
			q.put(next)
			synctest.Wait()
			if len(delivered) != 2 || !slices.Equal([]zkpaths.Notice{<-delivered, <-delivered}, []zkpaths.Notice{configsChanged, next}) {
				t.Errorf("%v was delayed, or came first", next)
			}
		})
	}
}

// Listings that no notice has prompted, such as those of ACL requests, must not add up to a long wait.
func TestPausesDoNotAddUp(t *testing.T) {
	for names, want := range map[int]time.Duration{0: 0, 10_000: 100 * time.Millisecond, 1_000_000: 500 * time.Millisecond} {
		p, now := pacing{}, time.Unix(1, 0)
		for range 100 {
			p.listed(zkpaths.ConfigChanges, names, now)
		}
		queue := []zkpaths.Notice{configsChanged}
		if got := p.wait(queue, now); got != want || p.wait(queue, now.Add(want)) != 0 {
			t.Errorf("%d names: the notice waits %v, want %v", names, got, want)
		}
	}
}
