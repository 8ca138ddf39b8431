package zkclient_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/zkclient"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/listeners"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const dir, child = zkpaths.ISRNotifications, zkpaths.ISRNotifications + "/a"

// ZooKeeper sets no watch when it lists a missing directory. Only Exists can watch one.
func TestListingLeavesAWatch(t *testing.T) {
	t.Parallel()
	list, exists := listeners.ISRNotifications.Read(), zkpaths.Read{Op: zkpaths.Exists, Path: dir, Watch: true}
	listed := zkpaths.Node{Children: []string{"a"}}
	expired := zkpaths.ErrSessionExpired
	for _, tc := range []struct {
		name             string
		answers          nodes
		reads            reads
		exists           bool  // with its child
		err, requiredErr error // of ListChildren and of ListRequired
	}{
		{"present", nodes{listed}, reads{list}, true, nil, nil},
		{"missing", nodes{missing, missing}, reads{list, exists}, false, nil, nil},
		{"created between the reads", nodes{missing, found, listed}, reads{list, exists, list}, true, nil, nil},
		{"denied", nodes{denied}, reads{list}, false, problem.ErrDenied, zkpaths.ErrNoAuth},
		{"the session expires", nil, reads{list}, false, expired, expired},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var want []string
			if tc.exists {
				want = listed.Children
			}
			f := newFixture(tc.answers...)
			names, exists, err := f.ListChildren(t.Context(), listeners.ISRNotifications)
			if !slices.Equal(names, want) || exists != tc.exists || !errors.Is(err, tc.err) {
				t.Errorf("ListChildren = %q, %t, %v; want %q, %t, %v", names, exists, err, want, tc.exists, tc.err)
			}
			if !slices.Equal(f.zk.reads, tc.reads) {
				t.Errorf("read %v, want %v", f.zk.reads, tc.reads)
			}
			names, err = newFixture(tc.answers...).ListRequired(t.Context(), listeners.ISRNotifications)
			if !slices.Equal(names, want) || !errors.Is(err, tc.requiredErr) {
				t.Errorf("ListRequired = %q, %v; want %q, %v", names, err, want, tc.requiredErr)
			}
		})
	}
}

// No watch covers what happens below a missing directory until its creation is watched.
func TestAMissingDirectoryEndsWhatWasReadAhead(t *testing.T) {
	t.Parallel()
	f, ctx := newFixture(missing, missing, missing, found), t.Context()
	f.ReadAhead(ctx, reads{listeners.ISRNotifications.Read(), {Path: child}})
	if _, err := f.ListRequired(ctx, listeners.ISRNotifications); err != nil {
		t.Fatal(err)
	}
	if n, err := f.ReadOne(ctx, zkpaths.GetData, child); err != nil || n.Code != zkpaths.OK {
		t.Errorf("got %v, %v; want the answer of a new read", n.Code, err)
	}
}

func TestOnlyANotificationThatExistsIsReportedAsUnreadable(t *testing.T) {
	t.Parallel()
	for code, want := range map[zkpaths.Code]struct{ readable, reported bool }{
		zkpaths.OK:     {readable: true},
		zkpaths.NoNode: {},
		zkpaths.NoAuth: {reported: true},
	} {
		f := newFixture()
		readable := f.CanReadNotification(child, zkpaths.Node{Code: code})
		if readable != want.readable || f.Damage.Unusable(child) != want.reported {
			t.Errorf("%v: readable %t, damage %q; want %+v", code, readable, f.Damage.Reasons(), want)
		}
	}
}

func TestDeletionEndsTheReportsOfAChild(t *testing.T) {
	t.Parallel()
	for _, gone := range []zkpaths.Node{found, missing} {
		f := newFixture(denied, gone)
		f.report(child)
		for _, remains := range []bool{true, false} {
			err := f.DeleteAll(t.Context(), dir, []string{"a"})
			if err != nil || f.Damage.Unusable(child) != remains || f.Damage.Blocked(child, "deletion") != remains {
				t.Errorf("%v, remains %t: got %v, damage %q", gone.Code, remains, err, f.Damage.Reasons())
			}
		}
	}
}

// The caller of Transact records its writes, so the client only gives it a place in the order of the event.
func TestReadsAndWritesAreRecorded(t *testing.T) {
	t.Parallel()
	f, ctx := newFixture(found, found, found), t.Context()
	var got record.Record
	f.Recorder.SetSink(func(r record.Record) { got = r })
	f.Recorder.Begin([]events.Event{events.BrokerChange{}}, time.Time{}, 0)
	_, readErr := f.ReadOne(ctx, zkpaths.GetData, "/read")
	_, writeErr := f.Write(ctx, []zkpaths.Write{zkclient.DeleteOf("/written")})
	_, emptyErr := f.Write(ctx, nil)
	_, transactErr := f.Transact(ctx, []zkpaths.Write{zkclient.DeleteOf("/transacted")})
	if err := errors.Join(readErr, writeErr, emptyErr, transactErr); err != nil {
		t.Fatal(err)
	}
	f.Recorder.End(true, nil, 0, nil)
	if len(got.Reads) != 1 || got.Reads[0].Path != "/read" {
		t.Errorf("recorded the reads %+v, want /read", got.Reads)
	}
	if len(got.Writes) != 1 || got.Writes[0].Path != "/written" {
		t.Errorf("recorded the writes %+v, want /written", got.Writes)
	}
	if !slices.Equal(got.WriteOrder, []int{1, 2}) {
		t.Errorf("the calls that write have the numbers %v, want 1 and 2", got.WriteOrder)
	}
}
