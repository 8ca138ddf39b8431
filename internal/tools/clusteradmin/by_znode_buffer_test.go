package clusteradmin

import (
	"context"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

func TestByZnodeChangesTopicsOnAServerWithASmallBuffer(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	server, err := zkserver.New(zkserver.Options{MaxBuffer: 2048})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go server.Serve(l)
	store, err := zkstore.Dial(ctx, zkstore.Options{Servers: []string{l.Addr().String()}}, func(zkpaths.Notice) {})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close(t.Context())
	for _, path := range zkpaths.PersistentPaths(kafka.V3_9IV0) {
		if _, err := createOnly(ctx, store, path, nil); err != nil {
			t.Fatal(err)
		}
	}
	var names []string
	for i := range TopicsPerBatch(1) {
		names = append(names, fmt.Sprint("topic-", i))
	}
	succeeds := func(errs TopicErrors) {
		t.Helper()
		for name, err := range errs {
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
	}
	admin := ByZnode{Store: store, Version: kafka.V3_9IV0, Creator: new(adminzk.Creator)}
	succeeds(admin.CreateTopics(ctx, names, onBrokerOne))
	succeeds(admin.ConfigureTopics(ctx, names, map[string]string{"retention.ms": "1"}, nil))
	succeeds(admin.GrowTopics(ctx, names, 2, [][]kafka.BrokerID{{1}, {1}}))
	succeeds(admin.DeleteTopics(ctx, names))
}
