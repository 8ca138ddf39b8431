package adminzk

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

func TestHandledNotificationsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		ctx := t.Context()
		server, err := zkserver.New(zkserver.Options{})
		must(err)
		defer server.Close()
		z, err := zkstore.Dial(ctx, zkstore.Options{Servers: []string{"127.0.0.1:2181"}, SessionTimeout: 10 * time.Second, Dialer: server.Dial}, func(zkpaths.Notice) {})
		must(err)
		defer z.Close(context.Background())
		_, err = z.Write(ctx, zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.Create, Path: zkpaths.Config}, {Op: zkpaths.Create, Path: zkpaths.ConfigChanges}})
		must(err)

		var feed NotificationListener
		var got []string
		want := []string{"topics/a", "topics/b", "topics/c"}
		for _, entity := range want {
			note := zkpaths.EncodeConfigChange(zkpaths.ConfigChange{EntityPath: entity})
			_, err := z.Write(ctx, zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.CreateSequential, Path: zkpaths.ConfigChangePrefix, Data: note}})
			must(err)
			if feed.Poll(ctx, z, time.Now(), func([]zkpaths.ConfigChange) error { return errors.New("not now") }) == nil {
				t.Error("the handler's error was dropped")
			}
			must(feed.Poll(ctx, z, time.Now(), func(changes []zkpaths.ConfigChange) error {
				for _, c := range changes {
					got = append(got, c.EntityPath)
				}
				return nil
			}))
			time.Sleep(10 * time.Minute)
		}
		nodes, err := z.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetChildren, Path: zkpaths.ConfigChanges}})
		must(err)
		if left := nodes[0].Children; !slices.Equal(got, want) || len(left) != 2 || slices.Contains(left, "config_change_0000000000") {
			t.Errorf("handled %v, left %v", got, left)
		}
	})
}

func TestEachNotificationIsPassedOnce(t *testing.T) {
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx := t.Context()
	server, err := zkserver.New(zkserver.Options{})
	must(nil, err)
	defer server.Close()
	z, err := zkstore.Dial(ctx, zkstore.Options{Servers: []string{"127.0.0.1:2181"}, SessionTimeout: 10 * time.Second, Dialer: server.Dial}, nil)
	must(nil, err)
	defer z.Close(context.Background())
	must(nil, createParents(ctx, z, zkpaths.ConfigChangePrefix))

	var feed NotificationListener
	write := func(op zkpaths.WriteOp, path string) {
		t.Helper()
		out, err := z.Write(ctx, zkpaths.Unfenced, []zkpaths.Write{{Op: op, Path: path}})
		must(nil, err)
		must(nil, out[0].Error(path))
	}
	expect := func(want ...string) {
		t.Helper()
		var got []string
		must(nil, feed.PollPrefix(ctx, z, zkpaths.ConfigChangePrefix, time.Now(), func(all []Notification) error {
			for _, n := range all {
				got = append(got, n.Path)
			}
			return nil
		}))
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}

	// A name can come again, also below a new parent that no poll has seen empty.
	first := zkpaths.ConfigChangePrefix + "0000000000"
	write(zkpaths.Create, first)
	expect(first)
	write(zkpaths.Delete, first)
	expect()
	write(zkpaths.Create, first)
	expect(first)
	write(zkpaths.Delete, first)
	write(zkpaths.Delete, zkpaths.ConfigChanges)
	write(zkpaths.Create, zkpaths.ConfigChanges)
	write(zkpaths.Create, first)
	expect(first)

	// A number that was written by hand hides no other.
	for _, number := range []string{"1799106029", "0000000006", "3"} {
		write(zkpaths.Create, zkpaths.ConfigChangePrefix+number)
		expect(zkpaths.ConfigChangePrefix + number)
	}
}
