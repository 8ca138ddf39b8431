package controller_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	logtest "github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// burstWorld counts listings of the topics, confirms deletions, and holds the arming timer.
type burstWorld struct {
	*sim.Store
	sink
	queue    *controller.Queue
	listings int
	timer    events.Event
}

func (w *burstWorld) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	if len(reads) == 1 && reads[0].Op == zkpaths.GetChildren && reads[0].Path == zkpaths.BrokerTopics {
		w.listings++
	}
	return w.Store.Read(ctx, reads)
}

func (w *burstWorld) Send(to kafka.BrokerID, r control.Request) {
	if update, ok := r.(*control.UpdateMetadataRequest); ok {
		w.queue.Put(events.UpdateMetadataResponse{Broker: to, Request: update})
	}
	if stop, ok := r.(*control.StopReplicaRequest); ok && stop.Partitions[0].Delete {
		w.queue.Put(events.StopReplicaResponse{Broker: to, Request: stop,
			Errors: map[kafka.TopicPartition]kafka.ErrorCode{stop.Partitions[0].TopicPartition: kafka.NoError}})
	}
}

func (w *burstWorld) After(_ time.Duration, ev events.Event) func() {
	if ev.Kind() == events.TopicChangeKind {
		w.timer = ev
	}
	return func() {}
}

func TestBurstOfDeletionsListsNoTopics(t *testing.T) {
	r := newRig(t, 0)
	w := &burstWorld{queue: r.queue, Store: sim.NewStore(r.zk, func(n zkpaths.Notice) {
		if n.Path == zkpaths.BrokerTopics {
			r.queue.Put(events.TopicChange{})
		}
	})}
	log, _ := logtest.NewNullLogger()
	r.ctrl = controller.New(controller.Options{Version: kafka.V2_4IV0, DeleteTopics: true, Now: r.zk.Time,
		Rand: func(int) int { return 0 }, UUID: func() kafka.TopicID { return kafka.TopicID{1} }}, w, w, w, r.queue, log)
	create := func(path, data string) {
		if res := r.zk.Write(r.zk.NewSession(), zkserver.Op{Path: path, Data: []byte(data), ACL: zkserver.OpenACL()}); res.Code != zkserver.OK {
			t.Fatal(path, res.Code)
		}
	}
	exists := func(path string) bool {
		_, code := r.zk.Tree.Exists(zkserver.Who{}, path)
		return code == zkserver.OK
	}
	add := func(name string) { create(zkpaths.TopicPath(name), `{"version":1,"partitions":{"0":[1]}}`) }
	remove := func(name string) {
		create(zkpaths.DeleteTopicPath(name), "")
		if r.handle(events.TopicDeletion{}); exists(zkpaths.TopicPath(name)) {
			t.Fatalf("topic %s was not deleted", name)
		}
	}
	tick := func(wantListings int, when string) {
		if r.handle(w.timer); w.listings != wantListings {
			t.Fatalf("%s: %d listings, want %d", when, w.listings, wantListings)
		}
	}
	for i := range 300 {
		add(fmt.Sprint(i))
	}
	r.handle(events.Startup{})
	r.handle(events.TopicChange{})
	w.listings = 0
	remove("0")
	for i := 1; i < 20; i++ {
		remove(fmt.Sprint(i))
		tick(0, "during the burst")
	}
	add("foreign")
	remove("20")
	tick(1, "after another client's topic")
	if !exists(zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: "foreign"})) {
		t.Error("that topic has no leader")
	}
	remove("21")
	tick(2, "after the burst")
	remove("22")
	add("short-lived") // its marker comes before any listing
	remove("short-lived")
}
