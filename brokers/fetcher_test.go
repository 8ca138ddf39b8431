package brokers

import (
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// TestAChangeReachesFewRows: however many partitions a broker follows at a leader
// in its own process, one more ends one fetch, and few rows are sent again.
func TestAChangeReachesFewRows(t *testing.T) {
	b, err := New(Options{ID: 1, Version: kafka.V3_9IV0, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "h", Port: 1}}, Logs: &LogOptions{}}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	b.fetchers.isLocal = func(id kafka.BrokerID) bool { return id == 2 }
	b.phase = running
	b.now = time.Unix(1000, 0)
	follow := func(n int32, leader kafka.BrokerID) *partition {
		p := newPartition(b.replicas.shared, kafka.TopicPartition{Topic: "t", Partition: n})
		p.leader, p.role, p.log = leader, follower, commitlog.New(commitlog.Options{})
		p.stored = b.logs.store(p.tp)
		b.fetchers.startFollowing(p)
		return p
	}
	// run lets the fetchers send and returns the rows of their requests.
	run := func() (requests, rows, interrupted int) {
		b.out = nil
		b.fetchers.runFetchers()
		for _, e := range b.out {
			if e, ok := e.(FetchFrom); ok {
				requests, rows = requests+1, rows+len(e.Request.Rows)
			}
		}
		return requests, rows, interrupted
	}
	const many = 10_000
	var parts []*partition
	for n := range int32(many) {
		parts = append(parts, follow(n, 2))
	}
	if requests, rows, _ := run(); rows != many || requests != (many+fetcherShare-1)/fetcherShare {
		t.Fatalf("%d requests with %d rows for %d partitions", requests, rows, many)
	}

	resent := func(change func()) int {
		b.out = nil
		change()
		var ended []*FetchRequest
		for _, e := range b.out {
			if e, ok := e.(InterruptFetch); ok {
				ended = append(ended, e.request)
			}
		}
		if len(ended) > 1 {
			t.Fatalf("%d fetches end for one partition", len(ended))
		}
		for _, f := range b.fetchers.byID { // their leader answers
			if f.busy && f.sent == nil {
				fetched{Asking: Asking{Leader: 2, run: b.run, fetcher: f, turn: f.turn}}.apply(b)
			}
		}
		_, rows, _ := run()
		return rows
	}
	if n := resent(func() { follow(many, 2) }); n == 0 || n > fetcherShare {
		t.Errorf("one more partition: %d rows are sent", n)
	}
	if n := resent(func() { b.fetchers.stopFollowing(parts[5000]) }); n == 0 || n > fetcherShare {
		t.Errorf("one partition less: %d rows are sent", n)
	}

	// What leaves makes room for what comes.
	for _, p := range parts[:many/2] {
		b.fetchers.stopFollowing(p)
	}
	before := len(b.fetchers.byID)
	for n := range int32(fetcherShare / 2) {
		follow(20_000+n, 2)
	}
	if after := len(b.fetchers.byID); after > before+1 {
		t.Errorf("%d fetchers, %d before", after, before)
	}

	// A leader in another process has as many fetchers as num.replica.fetchers says.
	before = len(b.fetchers.byID)
	for n := range int32(1000) {
		follow(30_000+n, 3)
	}
	if after := len(b.fetchers.byID); after != before+1 {
		t.Errorf("%d fetchers for a leader elsewhere", after-before)
	}
}
