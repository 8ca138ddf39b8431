package brokers_test

import (
	"fmt"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// startClients gives each partition of the topic "busy" a producer and a consumer. The other topic stays idle.
func (r *seededRun) startClients() {
	if r.storage == seededNoRecords {
		return
	}
	for _, tp := range r.controller.topics[0].partitions {
		c := &seededClient{r: r, tp: tp}
		r.repeat(100*time.Millisecond, 2*time.Second, r.unlessPaused(c.produce))
		r.repeat(time.Second, 5*time.Second, c.consume)
		r.repeat(20*time.Second, 2*time.Minute, r.unlessPaused(c.deleteConsumed))
	}
	// An append ends a fetch for all its partitions, so a prolonged fetch lasts only while the producers pause.
	r.repeat(10*time.Second, 30*time.Second, func() {
		if r.faulty {
			r.writesPause = r.local && r.chance(3)
		}
	})
}

func (r *seededRun) unlessPaused(write func()) func() {
	return func() {
		if !r.writesPause {
			write()
		}
	}
}

type seededClient struct {
	r        *seededRun
	tp       kafka.TopicPartition
	produced int
	position int64
}

// leader returns the leader as any broker's metadata has it, which may be outdated.
func (c *seededClient) leader() *seededBroker {
	asked := seededPick(c.r, c.r.brokers...)
	for _, topic := range asked.Metadata().Topics() {
		for _, p := range topic.Partitions {
			if p.TopicPartition == c.tp && p.Leader > 0 {
				return c.r.broker(p.Leader)
			}
		}
	}
	return asked
}

func (c *seededClient) produce() {
	records := make([]commitlog.Record, 1+c.r.random.IntN(3))
	for i := range records {
		c.produced++
		records[i] = commitlog.Record{Timestamp: c.r.zk.Millis(), Value: fmt.Append(nil, c.produced)}
	}
	request := &brokers.ProduceRequest{
		Acks:    seededPick(c.r, brokers.AcksAll, brokers.AcksAll, brokers.AcksLeader),
		Timeout: 8 * time.Second,
		Rows:    []brokers.ProduceRow{{Partition: c.tp, Records: commitlog.Encode(records...)}},
	}
	seededCall(c.leader(), func(reply func([]brokers.ProduceResult)) brokers.Event {
		return brokers.Produce{Request: request, Reply: reply}
	}, func([]brokers.ProduceResult, error) {})
}

func (c *seededClient) consume() {
	request := &brokers.FetchRequest{
		Replica:      brokers.Consumer,
		MaxWait:      2 * time.Second,
		MinBytes:     seededPick(c.r, 1, 300),
		MaxBytes:     1 << 20,
		Committed:    c.r.chance(2),
		FromFollower: c.r.chance(2),
		Rows:         []brokers.FetchRow{{Partition: c.tp, Offset: c.position, LeaderEpoch: -1, LastFetchedEpoch: -1, MaxBytes: 1 << 20}},
	}
	seededCall(c.leader(), func(reply func([]brokers.FetchResult)) brokers.Event {
		return brokers.Fetch{Request: request, Reply: func(results []brokers.FetchResult) { reply(seededCopyRecords(results)) }}
	}, func(results []brokers.FetchResult, err error) {
		switch {
		case err != nil:
		case results[0].Error == kafka.NoError:
			c.position = results[0].HighWatermark
		case results[0].Error == kafka.OffsetOutOfRange:
			c.resetPosition()
		}
	})
}

func (c *seededClient) resetPosition() {
	aWhileAgo := c.r.zk.Millis() - 10_000
	query := brokers.OffsetQuery{Partition: c.tp, LeaderEpoch: -1, Timestamp: seededPick(c.r, brokers.EarliestOffset, brokers.LatestOffset, aWhileAgo)}
	seededCall(c.leader(), func(reply func([]brokers.OffsetAnswer)) brokers.Event {
		return brokers.ListOffsets{Queries: []brokers.OffsetQuery{query}, Replica: brokers.Consumer, Reply: reply}
	}, func(answers []brokers.OffsetAnswer, err error) {
		if err == nil && answers[0].Error == kafka.NoError {
			c.position = answers[0].Offset
		}
	})
}

func (c *seededClient) deleteConsumed() {
	offsets := map[kafka.TopicPartition]int64{c.tp: c.position}
	seededCall(c.leader(), func(reply func(map[kafka.TopicPartition]brokers.LowWatermark)) brokers.Event {
		return brokers.DeleteRecords{Offsets: offsets, Timeout: 3 * time.Second, Reply: reply}
	}, func(map[kafka.TopicPartition]brokers.LowWatermark, error) {})
}
