package defaults

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// committed tries the wait until a group has committed everything, with one kind of log or group after another.
func committed(s stage, l library) {
	first := s.join("billing")
	s.awaitReading("billing", 1)
	s.wantCommitted("empty partitions", s.writeOrders(s.orderWriter(), 0))

	shop := s.orderWriter(kgo.TransactionalID("shop"), kgo.TransactionTimeout(testenv.Patience))
	check(s.t, shop.BeginTransaction())
	open := s.writeOrders(shop, 1)
	if l.readCommitted {
		s.wantUncommitted("orders-1 has a record of an open transaction at offset 0")
	} else {
		s.wantCommitted("an open transaction", open)
	}
	check(s.t, shop.EndTransaction(s.t.Context(), kgo.TryCommit))
	s.wantCommitted("a marker", open)

	check(s.t, shop.BeginTransaction())
	aborted := s.writeOrders(shop, 1, 2)
	check(s.t, shop.EndTransaction(s.t.Context(), kgo.TryAbort))
	if l.readCommitted {
		aborted = nil
	}
	s.wantCommitted("an aborted tail", aborted)

	second := s.join("billing")
	s.awaitReading("billing", 2)
	s.wantCommitted("two members", s.writeOrders(s.orderWriter(), 0, 1, 2))
	second.close()

	if l.staleConsumer {
		first.close()
	}
	s.post("faults", object{"op": "reset"})
	if l.staleConsumer {
		first = s.join("billing")
	}
	s.awaitReading("billing", 1)
	last := s.writeOrders(s.orderWriter(), 0)
	s.wantCommitted("a reset", last)

	first.close()
	s.wantCommitted("a group that has left", last)
	s.writeOrders(s.orderWriter(), 0)
	s.wantUncommitted("orders-0 has a record at offset 1, and the group has committed 1; the group has no members")
}

func (f *fixture) orderWriter(options ...kgo.Opt) *kgo.Client {
	return f.connect(append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))...)
}

// writeOrders writes a record to each of the partitions, and returns them with their offsets.
func (f *fixture) writeOrders(producer *kgo.Client, partitions ...int32) (records []*kgo.Record) {
	f.t.Helper()
	for _, n := range partitions {
		records = append(records, &kgo.Record{Topic: "orders", Partition: n, Value: []byte("tea")})
	}
	check(f.t, producer.ProduceSync(f.t.Context(), records...).FirstErr())
	return records
}

// awaitCommitted waits until a group has committed all of a topic, and returns the offsets that have ended the wait.
func (f *fixture) awaitCommitted(group, topic string) map[string]int64 {
	f.t.Helper()
	var answer struct{ Offsets map[string]int64 }
	f.get(fmt.Sprintf("groups/%s?committed=%s&timeout_ms=%d", group, topic, testenv.Patience.Milliseconds()), &answer)
	return answer.Offsets
}

// wantCommitted fails unless the wait ends, and only after the group has committed the records.
func (f *fixture) wantCommitted(step string, records []*kgo.Record) {
	f.t.Helper()
	f.t.Log(step)
	offsets := f.awaitCommitted("billing", "orders")
	for _, r := range records {
		if offsets[fmt.Sprint("orders-", r.Partition)] <= r.Offset {
			f.t.Fatalf("%s: the wait has ended at %v, before offset %d of partition %d", step, offsets, r.Offset, r.Partition)
		}
	}
}

// wantUncommitted fails unless the wait times out for a reason.
func (f *fixture) wantUncommitted(reason string) {
	f.t.Helper()
	response, text := f.send(http.MethodGet, "groups/billing?committed=orders&timeout_ms=1000", nil)
	if response.StatusCode == http.StatusOK || !strings.Contains(string(text), reason) {
		f.t.Fatalf("got %s: %s; want %q", response.Status, text, reason)
	}
}
