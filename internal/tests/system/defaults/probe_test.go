package defaults

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// partitions is the number of partitions of each topic that consumers read.
const partitions = 3

// A probe finds out whether a group gets the records that are written next. It has a producer of its own,
// because a library's producer may linger, and so hide that a wait ended too early.
type probe struct {
	*fixture
	topic    string
	producer *kgo.Client
}

func (f *fixture) connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(f.Servers, ",")...))...)
	check(f.t, err)
	f.t.Cleanup(client.Close)
	return client
}

// newProbe writes a record to each partition, so that its producer is connected when it is needed.
func (f *fixture) newProbe(topic string) *probe {
	p := &probe{f, topic, f.connect(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.DisableIdempotentWrite(), kgo.MetadataMinAge(10*time.Millisecond))}
	p.write("connect")
	return p
}

// write writes a value to each partition, after the partition's number.
func (p *probe) write(value string) {
	p.t.Helper()
	var records []*kgo.Record
	for n := range int32(partitions) {
		records = append(records, &kgo.Record{Topic: p.topic, Partition: n, Value: fmt.Append(nil, n, ":", value)})
	}
	ctx, cancel := context.WithTimeout(p.t.Context(), testenv.Patience)
	defer cancel()
	check(p.t, p.producer.ProduceSync(ctx, records...).FirstErr())
}

// expect writes a value to each partition, and fails unless the members read them all. It goes on writing later
// values, so that it need not wait for a timeout: who reads one of those first has skipped the value.
func (p *probe) expect(value string, members ...*client) {
	p.t.Helper()
	p.write(value)
	later, written := value+"-later", time.Now()
	var missed []int
	check(p.t, testenv.Poll(testenv.Patience, func() error {
		if time.Since(written) > time.Second {
			p.write(later)
			written = time.Now()
		}
		var read []string
		for _, member := range members {
			read = append(read, member.read()...)
		}
		missed = nil
		for n := range partitions {
			switch {
			case slices.Contains(read, fmt.Sprint(n, ":", value)):
			case slices.Contains(read, fmt.Sprint(n, ":", later)):
				missed = append(missed, n)
			default:
				return fmt.Errorf("%s: nobody reads %s-%d; the members have read %q", value, p.topic, n, read)
			}
		}
		return nil
	}))
	if len(missed) > 0 {
		p.t.Fatalf("%s: the group missed the record in partitions %v of %s", value, missed, p.topic)
	}
}
