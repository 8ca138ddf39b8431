package timeline

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// loggedCluster is a simulation of brokers 1 to 3, whose controller writes an event log.
type loggedCluster struct {
	*sim.World
	t   *testing.T
	log bytes.Buffer
}

// newLoggedCluster returns a cluster whose topic orders has all its partitions on [1,2].
func newLoggedCluster(t *testing.T, version kafka.ProtocolVersion, partitions int) *loggedCluster {
	w, err := sim.NewWorld(1, controller.Options{Version: version})
	check(t, err)
	c := &loggedCluster{World: w, t: t}
	for id := range kafka.BrokerID(3) {
		check(t, w.Start(id+1, nil))
	}
	c.startController(100)
	c.create(zkpaths.TopicPath("orders"), string(topicOn(partitions, ids{1, 2})))
	return c
}

func topicOn(partitions int, replicas ids) []byte {
	topic := zkpaths.Topic{Version: 1}
	for p := range int32(partitions) {
		topic.Partitions = append(topic.Partitions, zkpaths.PartitionAssignment{Partition: p, ReplicaAssignment: kafka.ReplicaAssignment{Replicas: replicas}})
	}
	return zkpaths.EncodeTopic(topic)
}

func (c *loggedCluster) startController(id kafka.BrokerID) {
	candidate, run := c.Candidate(id), fmt.Sprint(id)
	check(c.t, json.NewEncoder(&c.log).Encode(eventlog.NewHeader(run, c.Options)))
	eventlog.Capture(candidate.Controller(), run, eventlog.PlainRows, func(e *eventlog.Event) {
		check(c.t, e.Encode(func(line []byte) error {
			c.log.Write(line)
			return c.log.WriteByte('\n')
		}))
	})
	candidate.Put(events.Startup{})
	check(c.t, c.Stabilize())
}

func (c *loggedCluster) create(path, data string) {
	if result := c.ZK.Write(c.Admin, zkserver.Op{Path: path, Data: []byte(data), ACL: zkserver.OpenACL()}); result.Code != zkserver.OK {
		c.t.Fatalf("create %s: %v", path, result.Code)
	}
	check(c.t, c.Stabilize())
}

// reassign asks for the replicas [3,2].
func (c *loggedCluster) reassign(partitions ...int) {
	entries := slicesx.Map(partitions, func(p int) string { return fmt.Sprintf(`{"topic":"orders","partition":%d,"replicas":[3,2]}`, p) })
	c.create(zkpaths.ReassignPartitions, `{"version":1,"partitions":[`+strings.Join(entries, ",")+`]}`)
}

func (c *loggedCluster) selected(f Filter) *Selection {
	s := &Selection{Filter: f}
	check(c.t, readInto(c.t, s, tempFile(c.t, c.log.String())))
	return s
}

// want compares the replica changes of the log. Each string has those of one event.
func (c *loggedCluster) want(f Filter, want ...string) {
	c.t.Helper()
	var got []string
	for _, e := range c.selected(f).Take() {
		if len(e.ReplicaChanges) > 0 {
			got = append(got, strings.Join(slicesx.Map(e.ReplicaChanges, replicaChange.text), "; "))
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		c.t.Error(diff)
	}
}

const (
	addsReplica    = "orders-0: replicas [1,2] -> [3,2,1]"
	removesReplica = "orders-0: replicas [3,2,1] -> [3,2]"
)

func TestShowNamesBothReplicaListsOfAReassignment(t *testing.T) {
	for _, version := range []kafka.ProtocolVersion{kafka.V2_3IV0, kafka.V2_6IV0, kafka.V3_9IV0} {
		t.Run(version.String(), func(t *testing.T) {
			c := newLoggedCluster(t, version, 3)
			c.reassign(0)
			c.want(Filter{}, addsReplica, removesReplica)
			wantText(t, shown(t, c.selected(Filter{})), `replicas \[1,2\] -> \[3,2,1\] set /brokers/topics/orders .* replicas \[3,2,1\] -> \[3,2\] `)
		})
	}
}

func TestReplicaChangesOfTwoPartitionsAreFiltered(t *testing.T) {
	c := newLoggedCluster(t, kafka.V2_6IV0, 3)
	c.Lagging[3] = true
	c.reassign(0, 2)
	const other = "orders-2: replicas [1,2] -> [3,2,1]"
	c.want(Filter{}, addsReplica+"; "+other)
	c.want(Filter{Scope: ScopeOf(orders2)}, other)
	c.want(Filter{Scope: Scope{"orders", new(int32(1))}})
	c.want(Filter{Broker: new(kafka.BrokerID(3))}, addsReplica+"; "+other)
	c.want(Filter{Broker: new(kafka.BrokerID(4))})
}

func TestReplicaChangesOfACanceledReassignment(t *testing.T) {
	c := newLoggedCluster(t, kafka.V2_6IV0, 2)
	c.Lagging[3] = true
	c.reassign(0)
	c.Active().Put(events.AlterReassignments{Partitions: []events.ReassignmentRow{{Partition: orders0, Cancel: true}},
		Reply: func(kafka.ErrorCode, []events.RowError) {}})
	check(t, c.Stabilize())
	c.want(Filter{}, addsReplica, "orders-0: replicas [3,2,1] -> [2,1,3]; orders-0: replicas [2,1,3] -> [2,1]")
}

func TestReplicaChangesAfterAFailover(t *testing.T) {
	c := newLoggedCluster(t, kafka.V2_6IV0, 2)
	c.Lagging[3] = true
	c.reassign(0)
	c.Crash(100)
	c.log.Reset()
	c.Lagging[3] = false
	c.startController(101)
	c.want(Filter{}, removesReplica)
	c.want(Filter{Broker: new(kafka.BrokerID(1))}, removesReplica)
}

func TestShowListsTheFirstReplicaChangesOfALargeEvent(t *testing.T) {
	all := make([]int, listedRows+5)
	for p := range all {
		all[p] = p
	}
	c := newLoggedCluster(t, kafka.V2_6IV0, len(all))
	c.Lagging[3] = true
	c.reassign(all...)
	wantText(t, shown(t, c.selected(Filter{})), `orders-7: replicas \S+ -> \S+ and 997 more replica changes \(--all lists them\)`)
	c.want(Filter{Scope: Scope{"orders", new(int32(1004))}}, "orders-1004: replicas [1,2] -> [3,2,1]")
}

// setOrders has an observer handle an event that sets the topic's znode, and returns that event.
func setOrders(o *Observer, data []byte, outcome zkpaths.Outcome) Event {
	o.Wrote([]zkpaths.Write{{Op: zkpaths.Set, Path: zkpaths.TopicPath("orders"), Data: data}}, []zkpaths.Outcome{outcome})
	o.Handled(record.Record{Event: "E", Cause: &cause.Cause{}})
	last, _ := o.ring.Extent()
	kept, _ := o.ring.After(last-1, 1)
	return kept[0].Event()
}

// observerOf returns an observer that has read version 0 of the topic's znode.
func observerOf(data []byte) *Observer {
	o := NewRing().Observer("a", 1, nil)
	o.Read([]zkpaths.Read{{Op: zkpaths.GetData, Path: zkpaths.TopicPath("orders")}}, []zkpaths.Node{{Code: zkpaths.OK, Data: data}})
	return o
}

func TestObserverComparesAWriteWithTheVersionBefore(t *testing.T) {
	o := observerOf(topicOn(1, ids{1, 2}))
	for _, step := range []struct {
		name    string
		data    []byte
		outcome zkpaths.Outcome
		want    []string
	}{
		{"refused", topicOn(1, ids{4}), zkpaths.Outcome{Code: zkpaths.BadVersion, Version: 1}, nil},
		{"first", topicOn(1, ids{3, 2, 1}), zkpaths.Outcome{Version: 1}, []string{addsReplica}},
		{"second", topicOn(1, ids{3, 2}), zkpaths.Outcome{Version: 2}, []string{removesReplica}},
		{"a new partition", topicOn(2, ids{3, 2}), zkpaths.Outcome{Version: 3}, nil},
		{"after an unseen write", topicOn(2, ids{1}), zkpaths.Outcome{Version: 5}, nil},
	} {
		got := slicesx.Map(setOrders(o, step.data, step.outcome).ReplicaChanges, replicaChange.text)
		if !slices.Equal(got, step.want) {
			t.Errorf("%s: got %q, want %q", step.name, got, step.want)
		}
	}
}

func TestRingKeepsTheFirstReplicaChanges(t *testing.T) {
	o := observerOf(topicOn(listedRows+5, ids{1, 2}))
	data, err := json.Marshal(setOrders(o, topicOn(listedRows+5, ids{3, 2, 1}), zkpaths.Outcome{Version: 1}))
	check(t, err)
	if want := `"replica_changes":[{"topic":"orders","partition":0,"from":[1,2],"to":[3,2,1]},`; !bytes.Contains(data, []byte(want)) {
		t.Errorf("the JSON lacks %s", want)
	}
	var received Event
	check(t, json.Unmarshal(data, &received))
	var s Selection
	s.Add(received)
	wantText(t, shown(t, &s), `and 992 more replica changes \(--all lists them\) the process keeps only the first 1000 `)
}
