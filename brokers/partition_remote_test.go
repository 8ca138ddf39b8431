package brokers

import (
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A follower catches up while the write that removes it is in flight. It is still in the ISR, so its fetch is
// prolonged. On an idle partition nothing else would end that fetch, and only a new one lets it rejoin.
func TestShrinkEndsTheProlongedFetchOfTheFollower(t *testing.T) {
	endpoints := []kafka.Endpoint{{Listener: "PLAINTEXT"}}
	b, err := New(Options{ID: 1, Version: kafka.V2_6IV0, Endpoints: endpoints, Logs: &LogOptions{}}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	now := time.Unix(1000, 0)
	b.Step(now, Start{})
	b.Step(now, registered{run: b.run, epoch: 1})

	state := &control.PartitionState{TopicPartition: kafka.TopicPartition{Topic: "t"}}
	state.Leader, state.ISR, state.Replicas = 1, []kafka.BrokerID{1, 2}, []kafka.BrokerID{1, 2}
	header, states := control.Header{BrokerEpoch: kafka.NoBrokerEpoch}, []*control.PartitionState{state}
	for _, r := range []control.Request{
		&control.UpdateMetadataRequest{Header: header, Metadata: &control.Metadata{Partitions: states}},
		&control.LeaderAndISRRequest{Header: header, Partitions: states},
	} {
		b.Step(now, Control{Request: r, Reply: func(control.Response) {}})
	}

	now = now.Add(2 * b.opts.ReplicaLagTimeMax)
	var shrink WriteISRs
	for _, effect := range b.Step(now, nil) {
		if write, ok := effect.(WriteISRs); ok {
			shrink = write
		}
	}
	if len(shrink.Rows) != 1 {
		t.Fatalf("the silent follower causes the writes %+v", shrink.Rows)
	}

	answers := 0
	row := FetchRow{Partition: state.TopicPartition, LastFetchedEpoch: kafka.NoEpoch}
	fetch := &FetchRequest{Replica: 2, MaxWait: time.Second, MinBytes: 1, Rows: []FetchRow{row}, prolong: true}
	b.Step(now, Fetch{Request: fetch, Reply: func([]FetchResult) { answers++ }})
	now = now.Add(3 * fetch.MaxWait)
	b.Step(now, isrsWritten{run: b.run, rows: []isrWritten{{ISRWrite: shrink.Rows[0], ok: true, version: 1}}})
	if answers != 0 {
		t.Fatal("the fetch was not prolonged")
	}

	b.Step(now.Add(fetch.MaxWait), nil)
	if answers != 1 {
		t.Errorf("%d answers, want one at the fetch's next timeout", answers)
	}
}
