package mirror

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline/infer"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A deletion leaves no zxid, and a listing shows none. What makes a controller act is
// taken to come first, and what it clears away when it is done, last.
const (
	first int64 = 0
	last  int64 = math.MaxInt64
)

// step is a write that must have happened between two clusters.
type step struct {
	infer.Write       // without Data; At is zero if unknown
	order       int64 // first, a zxid, or last
	tell        func(infer.Write)
}

// difference finds the writes that lead from one cluster to another.
type difference struct {
	*round
	steps []step
}

// ordered returns the steps in their likely order, each with a time.
func (d *difference) ordered() []step {
	slices.SortStableFunc(d.steps, func(a, b step) int { return cmp.Compare(a.order, b.order) })
	millis := d.now.UnixMilli()
	for i := len(d.steps) - 1; i >= 0; i-- {
		at := &d.steps[i].At
		if at.Millis == 0 { // as late as it can have been
			*at = infer.Stamp{Zxid: d.old.Zxid + 1, Millis: millis}
		}
		millis = min(millis, at.Millis)
	}
	return d.steps
}

// node is what tells one version of a znode from another.
type node struct {
	stat   zkpaths.Stat
	status zkmeta.Status
}

func nodeOf[T any](v *zkmeta.Value[T]) node {
	if v == nil {
		return node{status: zkmeta.Missing}
	}
	return node{v.Stat, v.Status}
}

func (n node) exists() bool { return n.status == zkmeta.Present || n.status == zkmeta.Unusable }

// hidden reports whether the node exists but could not be read.
func (n node) hidden() bool { return n.status == zkmeta.Unusable && n.stat == zkpaths.Stat{} }

func (n node) same(o node) bool { return n.status == o.status && n.stat.Mzxid == o.stat.Mzxid }

// replaces reports whether n is known to be another node than old, at the same path.
func (n node) replaces(old node) bool {
	return n.exists() && old.exists() && !n.hidden() && !old.hidden() && n.stat.Czxid != old.stat.Czxid
}

func (n node) stamp() infer.Stamp { return infer.Stamp{Zxid: n.stat.Mzxid, Millis: n.stat.Mtime} }

// compare adds the steps of one znode, and returns the order of its last. A lone deletion gets the order gone.
func (d *difference) compare(path string, old, now node, gone int64, tell func(infer.Write)) (order int64) {
	if now.same(old) || !now.exists() && !old.exists() {
		return first
	}
	replaced := now.replaces(old)
	if replaced {
		gone = min(gone, now.stat.Czxid)
	}
	if replaced || !now.exists() {
		d.steps = append(d.steps, step{infer.Write{Op: infer.Delete, Path: path, Expired: old.stat.EphemeralOwner != 0}, gone, tell})
	}
	if !now.exists() {
		return gone
	}
	w, order := infer.Write{Op: infer.Set, Path: path, Version: now.stat.Version, At: now.stamp()}, now.stat.Mzxid
	if replaced || !old.exists() {
		w.Op, w.Version, order = infer.Create, 0, now.stat.Czxid
	}
	d.steps = append(d.steps, step{w, order, tell})
	return order
}

// listable reports whether both clusters know the children of dir. Otherwise nodes only seem to come and go.
func (d *difference) listable(dir string) bool {
	return d.old.Problem(dir) == nil && d.c.Problem(dir) == nil
}

func (d *difference) compareRoots() {
	old, c := d.old, d.c
	d.compareBrokers()
	d.compare(zkpaths.Controller, nodeOf(&old.Controller), nodeOf(&c.Controller), first, d.controller)
	d.compare(zkpaths.ControllerEpoch, nodeOf(&old.ControllerEpoch), nodeOf(&c.ControllerEpoch), last, d.epoch)
	d.compare(zkpaths.ReassignPartitions, nodeOf(&old.Reassignments), nodeOf(&c.Reassignments), last, d.request)
	d.compare(zkpaths.PreferredElection, nodeOf(&old.Elections), nodeOf(&c.Elections), last, d.request)
	d.compare(zkpaths.ClusterID, nodeOf(&old.ClusterID), nodeOf(&c.ClusterID), last, d.plain)
	d.compare(zkpaths.Feature, nodeOf(&old.Features), nodeOf(&c.Features), last, d.plain)
	if old.Migration.Status != c.Migration.Status { // a KRaft controller writes it all the time
		d.compare(zkpaths.Migration, nodeOf(&old.Migration), nodeOf(&c.Migration), last, d.plain)
	}
	for _, name := range union(slices.Collect(maps.Keys(old.BrokerConfigs)), slices.Collect(maps.Keys(c.BrokerConfigs))) {
		d.compare(zkpaths.ConfigBrokers+"/"+name, nodeOf(old.BrokerConfigs[name]), nodeOf(c.BrokerConfigs[name]), last, d.brokerConfig)
	}
	d.compareMarkers()
}

func union[T cmp.Ordered](a, b []T) []T {
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}

func (d *difference) compareBrokers() {
	if d.c.Problem(zkpaths.BrokerIDs) != nil {
		return
	}
	var ids []kafka.BrokerID
	for _, b := range slices.Concat(d.old.Brokers, d.c.Brokers) {
		ids = append(ids, b.ID)
	}
	registration := func(b *zkmeta.Broker) node {
		if b == nil {
			return node{status: zkmeta.Missing}
		}
		return nodeOf(&b.Value)
	}
	for _, id := range union(ids, nil) {
		d.compare(zkpaths.BrokerPath(id), registration(d.old.Broker(id)), registration(d.c.Broker(id)), first, d.broker)
	}
}

func (d *difference) compareMarkers() {
	old, now := d.old.Children[zkpaths.DeleteTopics], d.c.Children[zkpaths.DeleteTopics]
	if slices.Equal(old, now) {
		return
	}
	for _, name := range union(old, now) {
		_, was := slices.BinarySearch(old, name)
		_, is := slices.BinarySearch(now, name)
		if w := (infer.Write{Op: infer.Create, Path: zkpaths.DeleteTopicPath(name)}); !was {
			d.steps = append(d.steps, step{w, first, d.applied})
		} else if w.Op = infer.Delete; !is {
			d.steps = append(d.steps, step{w, last, d.applied})
		}
	}
}

func (d *difference) compareTopics() {
	old, now := d.old.Topics, d.c.Topics
	if shared(old, now) || !d.listable(zkpaths.BrokerTopics) {
		return
	}
	none := &zkmeta.Topic{}
	for len(old)+len(now) > 0 {
		switch {
		case len(now) == 0 || len(old) > 0 && old[0].Name < now[0].Name:
			d.compareTopic(old[0].Name, &old[0], none)
			old = old[1:]
		case len(old) == 0 || now[0].Name < old[0].Name:
			d.compareTopic(now[0].Name, none, &now[0])
			now = now[1:]
		default:
			d.compareTopic(now[0].Name, &old[0], &now[0])
			old, now = old[1:], now[1:]
		}
	}
}

// shared reports whether two slices are the same memory, as zkmeta.Reread leaves what did not change.
func shared[T any](a, b []T) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

func (d *difference) compareTopic(name string, old, now *zkmeta.Topic) {
	was, is := nodeOf(&old.Value), nodeOf(&now.Value)
	assigned, kept := first, was.exists() && is.exists() && !is.replaces(was)
	if !is.same(was) {
		assigned = d.compare(zkpaths.TopicPath(name), was, is, last, d.topic)
	}
	if was, is := nodeOf(&old.Config), nodeOf(&now.Config); kept && is.exists() && !is.same(was) { // it comes and goes with its topic
		d.compare(zkpaths.TopicConfigPath(name), was, is, last, d.applied)
	}
	if shared(old.Partitions, now.Partitions) || kept && old.Status != zkmeta.Present { // a repair only shows the states again
		return
	}
	before := old.Partitions
	for i := range now.Partitions {
		p, was, after := &now.Partitions[i], node{status: zkmeta.Missing}, assigned
		for len(before) > 0 && before[0].Partition < p.Partition {
			before = before[1:]
		}
		if kept && len(before) > 0 && before[0].Partition == p.Partition {
			was, after = nodeOf(&before[0].State), first
		}
		d.compareState(kafka.TopicPartition{Topic: name, Partition: p.Partition}, was, &p.State, after)
	}
}

// compareState adds the step of a state, not before the order after.
func (d *difference) compareState(tp kafka.TopicPartition, was node, state *zkmeta.Value[kafka.Leadership], after int64) {
	is := nodeOf(state)
	if is.same(was) {
		return
	}
	w := infer.Write{Op: infer.Set, Version: is.stat.Version, At: is.stamp()}
	if !was.exists() || is.replaces(was) {
		w.Op = infer.Create
	}
	d.steps = append(d.steps, step{w, max(is.stat.Mzxid, after), func(w infer.Write) { d.state(w, tp, state) }})
}
