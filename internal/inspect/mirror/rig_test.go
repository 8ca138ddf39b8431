package mirror

import (
	"context"
	"path"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/leaks"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestMain(m *testing.M) { leaks.Exit(m.Run()) }

type ids = []kafka.BrokerID

// rig is a mirror of a ZooKeeper in a synctest bubble, and a session that writes to it.
type rig struct {
	*Mirror
	t      *testing.T
	z      *zktest.ZooKeeper
	writer *zkstore.Session
	told   uint64 // the last event that news returned
}

func newRig(t *testing.T, z *zktest.ZooKeeper, chroot string) *rig {
	o := zkstore.Options{Servers: []string{"zk:2181"}, Dialer: z.Dial, Chroot: chroot}
	r := &rig{Mirror: New(Options{ZooKeeper: o, Events: timeline.NewRing()}), t: t, z: z}
	t.Cleanup(r.Close)
	return r
}

// session returns the writer, which creates the chroot.
func (r *rig) session() *zkstore.Session {
	if r.writer == nil || r.writer.State() == zkstore.Expired {
		s, err := zkstore.Dial(r.t.Context(), r.opt.ZooKeeper, func(zkpaths.Notice) {})
		must(r.t, err)
		r.t.Cleanup(func() { _ = s.Close(context.Background()) })
		r.writer = s
	}
	return r.writer
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (r *rig) write(op zkpaths.WriteOp, p string, data []byte) {
	_, err := r.session().Write(r.t.Context(), zkpaths.Unfenced, []zkpaths.Write{{Op: op, Path: p, Data: data, Version: zkpaths.AnyVersion}})
	must(r.t, err)
}

func (r *rig) set(p string, data []byte) {
	if r.z.Exists(r.opt.ZooKeeper.Chroot + p) {
		r.write(zkpaths.Set, p, data)
		return
	}
	if dir := path.Dir(p); dir != "/" && !r.z.Exists(r.opt.ZooKeeper.Chroot+dir) {
		r.set(dir, nil)
	}
	r.write(zkpaths.Create, p, data)
}

func (r *rig) remove(p string) {
	for _, name := range r.z.Children(r.opt.ZooKeeper.Chroot + p) {
		r.remove(p + "/" + name)
	}
	r.write(zkpaths.Delete, p, nil)
}

// settle lets virtual time pass until everything has had its effect, and returns the view.
func (r *rig) settle() (v View) {
	time.Sleep(time.Second)
	synctest.Wait()
	r.Look(r.t.Context(), func(seen View) { v = seen })
	return v
}

// news returns the events since the last call.
func (r *rig) news() (all []timeline.Event) {
	r.settle()
	var page []*timeline.Kept
	page, r.told = r.opt.Events.After(r.told, 100_000)
	for _, k := range page {
		e := k.Event()
		for c := range k.Changes(timeline.Scope{}) {
			e.Changes = append(e.Changes, timeline.Change{Topic: c.Topic, Partition: c.Partition, Cause: c.Cause, To: timeline.State{Leader: c.To.Leader}})
		}
		all = append(all, e)
	}
	return all
}

// expectCurrent compares the view with a fresh read.
func (r *rig) expectCurrent() {
	r.t.Helper()
	v := r.settle()
	want, err := zkmeta.Read(r.t.Context(), r.session())
	must(r.t, err)
	if v.Cluster == nil || !v.Lost.IsZero() || v.Err != nil || v.Cluster.Zxid < want.Zxid || v.Cluster.Mtime < want.Mtime {
		r.t.Fatalf("the view is behind zxid %d: %+v", want.Zxid, v)
	}
	want.Zxid, want.Mtime = v.Cluster.Zxid, v.Cluster.Mtime // they may be those of a deleted node
	a, b := reflect.ValueOf(*v.Cluster), reflect.ValueOf(*want)
	for i := range a.NumField() {
		x, y := a.Field(i), b.Field(i)
		if bothEmpty := x.Kind() == reflect.Slice && x.Len()+y.Len() == 0; !bothEmpty && !reflect.DeepEqual(x.Interface(), withEmptyLists(y.Interface(), x.Interface())) {
			r.t.Fatalf("%s:\n got %+v\nwant %+v", a.Type().Field(i).Name, x, y)
		}
	}
}

// withEmptyLists spells the empty listings of want as got does, since the two connections of a session differ in that.
func withEmptyLists(want, got any) any {
	if lists, ok := want.(map[string][]string); ok {
		for dir, names := range got.(map[string][]string) {
			if other, ok := lists[dir]; ok && len(names)+len(other) == 0 {
				lists[dir] = names
			}
		}
	}
	return want
}

func assignment(partitions int, replicas ...kafka.BrokerID) []byte {
	t := zkpaths.Topic{Version: 2}
	for n := range int32(partitions) {
		t.Partitions = append(t.Partitions, zkpaths.PartitionAssignment{Partition: n, ReplicaAssignment: kafka.ReplicaAssignment{Replicas: replicas}})
	}
	return zkpaths.EncodeTopic(t)
}
