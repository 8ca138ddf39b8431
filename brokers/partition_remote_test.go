package brokers

import (
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// On an idle partition nothing else would end the prolonged fetch of a follower that has left the ISR,
// and only a new fetch lets it rejoin.

// The follower catches up while the write that removes it is in flight.
func TestShrinkEndsTheProlongedFetch(t *testing.T) {
	l := newIdleLeader(t)
	var shrink WriteISRs
	for _, effect := range l.Step(l.now.Add(2*l.opts.ReplicaLagTimeMax), nil) {
		if write, ok := effect.(WriteISRs); ok {
			shrink = write
		}
	}
	if len(shrink.Rows) != 1 {
		t.Fatalf("the silent follower causes the writes %+v", shrink.Rows)
	}
	l.checkEndsFetch(isrsWritten{run: l.run, rows: []isrWritten{{ISRWrite: shrink.Rows[0], ok: true, version: 1}}})
}

// The controller removes the follower. An old one's fetch has no leader epoch that this would outdate.
func TestNewLeaderEpochEndsTheProlongedFetch(t *testing.T) {
	l := newIdleLeader(t)
	l.checkEndsFetch(idleLeaderAndISR(1, 1))
}

// idleLeader is broker 1. It leads an empty partition, with broker 2 in the ISR.
type idleLeader struct {
	*Broker
	t *testing.T
}

var idlePartition = kafka.TopicPartition{Topic: "t"}

func newIdleLeader(t *testing.T) idleLeader {
	endpoints := []kafka.Endpoint{{Listener: "PLAINTEXT"}}
	b, err := New(Options{ID: 1, Version: kafka.V2_6IV0, Endpoints: endpoints, Logs: &LogOptions{}}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	b.Step(time.Unix(1000, 0), Start{})
	lead := idleLeaderAndISR(0, 1, 2)
	entry := lead.Request.(*control.LeaderAndISRRequest)
	metadata := &control.UpdateMetadataRequest{Header: entry.Header, Metadata: &control.Metadata{Partitions: entry.Partitions}}
	b.StepAll(b.now, []Event{registered{run: b.run, epoch: 1}, Control{Request: metadata, Reply: lead.Reply}, lead})
	return idleLeader{b, t}
}

func idleLeaderAndISR(epoch int32, isr ...kafka.BrokerID) Control {
	state := &control.PartitionState{TopicPartition: idlePartition}
	state.LeaderAndISR = kafka.LeaderAndISR{Leader: 1, LeaderEpoch: epoch, ISR: isr, ZKVersion: epoch}
	state.Replicas = []kafka.BrokerID{1, 2}
	header := control.Header{BrokerEpoch: kafka.NoBrokerEpoch}
	request := &control.LeaderAndISRRequest{Header: header, Partitions: []*control.PartitionState{state}}
	return Control{Request: request, Reply: func(control.Response) {}}
}

// checkEndsFetch lets a fetch of broker 2 wait beyond its timeout, and expects its answer one timeout after removal.
func (l idleLeader) checkEndsFetch(removal Event) {
	l.t.Helper()
	answers := 0
	row := FetchRow{Partition: idlePartition, LeaderEpoch: kafka.NoEpoch, LastFetchedEpoch: kafka.NoEpoch}
	fetch := &FetchRequest{Replica: 2, MaxWait: time.Second, MinBytes: 1, Rows: []FetchRow{row}, prolong: true}
	l.Step(l.now, Fetch{Request: fetch, Reply: func([]FetchResult) { answers++ }})
	l.Step(l.now.Add(3*fetch.MaxWait), nil)
	if answers != 0 {
		l.t.Fatal("the fetch was not prolonged")
	}
	l.Step(l.now, removal)
	l.Step(l.now.Add(fetch.MaxWait), nil)
	if answers != 1 {
		l.t.Errorf("%d answers, want one", answers)
	}
}
