package clusteradmin

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/testhook"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestWaitForAStartingCluster(t *testing.T) {
	const (
		never   = 1000 // seconds
		inSync  = "1 of 1 partition in sync"
		wrongID = "broker 7 is not registered and has no replicas"
	)
	for name, tc := range map[string]struct {
		topicsAfter [2]int // seconds until brokers 1 and 2 list the topic
		logsGoAfter int    // seconds; 0 keeps the logs
		broker      *kafka.BrokerID
		timeout     int // seconds
		done        bool
		want        string
	}{
		"the topics appear in time": {topicsAfter: [2]int{7, 7}, timeout: 8, done: true, want: inSync},
		"the topics appear late":    {topicsAfter: [2]int{15, 15}, timeout: 30, done: true, want: inSync},

		"no topics before the timeout":    {topicsAfter: [2]int{7, 7}, timeout: 6, want: logsWithoutTopics},
		"no topics before the last check": {topicsAfter: [2]int{never, never}, timeout: 19, want: logsWithoutTopics},
		"only one broker lists topics":    {topicsAfter: [2]int{7, never}, timeout: 30, want: "only some brokers know"},

		"a wrong id":                  {topicsAfter: [2]int{3, 3}, broker: new(kafka.BrokerID(7)), timeout: 30, want: wrongID},
		"a wrong id, and late topics": {topicsAfter: [2]int{15, 15}, broker: new(kafka.BrokerID(7)), timeout: 30, want: wrongID},
		"a wrong id, and logs that go": {
			topicsAfter: [2]int{never, never}, logsGoAfter: 3, broker: new(kafka.BrokerID(7)), timeout: 30, want: wrongID,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				after := func(seconds int) time.Time { return time.Now().Add(time.Duration(seconds) * time.Second) }
				network := nodenet.NewMemory()
				t.Cleanup(testhook.Redirect(network.Dial))
				k := &fakeKafka{
					live:       idList{1, 2},
					partitions: []Partition{{Leader: 1, Replicas: idList{1, 2}, ISR: idList{1, 2}}},
					sizes:      map[kafka.BrokerID]int64{1: 0, 2: 0},
					topicsAt:   map[kafka.BrokerID]time.Time{1: after(tc.topicsAfter[0]), 2: after(tc.topicsAfter[1])},
					listen:     network.Listen,
				}
				admin := k.start(t)
				admin.Startup = &StartupWait{Notes: io.Discard}
				if tc.logsGoAfter > 0 {
					time.AfterFunc(time.Until(after(tc.logsGoAfter)), func() { k.with(func() { k.sizes = nil }) })
				}
				w := Wait{
					Broker: tc.broker,
					Probe:  brokermeta.Client{Timeout: time.Minute},
					Step:   func(ctx context.Context, do func(context.Context, Admin) error) error { return do(ctx, admin) },
					Notes:  io.Discard,
				}
				ctx, cancel := context.WithDeadline(t.Context(), after(tc.timeout))
				defer cancel()
				s, err := w.Run(ctx)
				if s.Done != tc.done || !strings.Contains(s.String(), tc.want) {
					t.Errorf("done is %v with %q (%v), want %v with %q", s.Done, s, err, tc.done, tc.want)
				}
			})
		})
	}
}
