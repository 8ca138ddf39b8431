package sharedcluster

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
)

// It runs in real time, in which clients ask while the brokers end and start.
func TestResetShowsNoClientAnEmptyCluster(t *testing.T) {
	s := start(t)
	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	var answers atomic.Int32
	keepAsking := func(address string) {
		conn, err := wire.Dial(ctx, address, wire.DialOptions{Dialer: s.DialKafka})
		if err != nil {
			return
		}
		defer conn.Close()
		for {
			resp, err := conn.Request(ctx, &kmsg.MetadataRequest{Version: 9})
			if err != nil {
				return
			}
			answers.Add(1)
			if m := resp.(*kmsg.MetadataResponse); len(m.Brokers) != 3 || len(m.Topics) != 4 {
				t.Errorf("%s lists %d brokers and %d topics", address, len(m.Brokers), len(m.Topics))
				return
			}
		}
	}
	for _, address := range append(s.Bootstrap(), s.Controller()) {
		clients.Go(func() {
			for ctx.Err() == nil {
				keepAsking(address)
			}
		})
	}
	defer clients.Wait()
	defer stop()
	for range 10 {
		before := answers.Load()
		check(t, s.Await(ctx, func() bool { return answers.Load() > before+10 }))
		check(t, s.Reset(ctx))
	}
}
