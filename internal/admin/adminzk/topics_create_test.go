package adminzk_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// smallBuffer drops the connection on large requests, as a server with a lowered jute.maxbuffer does.
type smallBuffer struct{ adminzk.Store }

func (z smallBuffer) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	size := 0
	for _, w := range writes {
		size += len(w.Path) + len(w.Data)
	}
	if size > 16<<10 {
		return nil, zkpaths.ErrUnknownOutcome
	}
	return z.Store.Transact(ctx, writes)
}

func TestTopicsAreCreatedOnAServerWithASmallBuffer(t *testing.T) {
	s := newSite(t)
	config := map[string]string{"leader.replication.throttled.replicas": strings.Repeat("0:1,", 250)}
	var topics []adminzk.NewTopic
	for i := range 100 {
		topics = append(topics, adminzk.NewTopic{Name: fmt.Sprint("t", i), Node: oneReplica, Config: config})
	}
	errs := new(adminzk.Creator).Create(t.Context(), smallBuffer{s.mine}, topics)
	names, err := adminzk.Children(t.Context(), s.other, zkpaths.BrokerTopics)
	if len(errs) > 0 || len(names) != len(topics) {
		t.Errorf("%d topics exist (%v), and %d failed, such as: %v", len(names), err, len(errs), errs["t0"])
	}
}
