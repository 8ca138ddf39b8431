package groups_test

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func (w *world) txnOffsetCommit(a args, who *client, group string) {
	req := kmsg.NewTxnOffsetCommitRequest()
	req.Version = int16(a.num("v", 4))
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = who.name, a.num("producer", 1), int16(a.num("epoch", 0))
	req.Group, req.MemberID, req.InstanceID, req.Generation = group, who.member, who.instance, who.generation
	for _, t := range commitRequest(a, who, group).Topics {
		topic := kmsg.TxnOffsetCommitRequestTopic{Topic: t.Topic}
		for _, row := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.TxnOffsetCommitRequestTopicPartition{Partition: row.Partition, Offset: row.Offset,
				LeaderEpoch: row.LeaderEpoch, Metadata: row.Metadata})
		}
		req.Topics = append(req.Topics, topic)
	}
	w.send(who, &req, func(r kmsg.Response) {
		line := who.name + " <- TxnOffsetCommit"
		for _, t := range r.(*kmsg.TxnOffsetCommitResponse).Topics {
			for _, row := range t.Partitions {
				line += fmt.Sprintf(" %s-%d %s", t.Topic, row.Partition, codeName(row.ErrorCode))
			}
		}
		w.printf("%s", line)
	})
}

// marker ends a transaction: "marker commit producer=1", or "marker abort".
func (w *world) marker(a args) {
	producer, key := a.num("producer", 1), []byte{0, 0, 0, 0}
	if a.has("commit") {
		key[3] = 1
	}
	b, err := commitlog.BatchSpec{ProducerID: producer, BaseSequence: -1, BaseOffset: int64(len(w.log)), Transactional: true}.
		Encode(commitlog.Record{Key: key, Value: make([]byte, 6)})
	if err != nil {
		w.t.Fatal(err)
	}
	b[22] |= 0x20 // a control batch
	binary.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)))
	w.log = append(w.log, b...)
	w.c.Marked(0, producer, a.has("commit"))
}

// Whatever mix of commits, transactions, failed appends and deletions a coordinator has seen, it
// answers as its successor does after loading the log.
func TestTxnOffsetsFollowTheLog(t *testing.T) {
	for seed := range sampling.Seeds(10) {
		rng := rand.New(rand.NewPCG(seed, 0))
		w := newWorld(t)
		run := func(w *world, format string, values ...any) string {
			w.out.Reset()
			w.directive(mustParse(t, fmt.Sprintf(format, values...)))
			return w.out.String()
		}
		run(w, "failover")
		for step := range 60 {
			group, producer, partition := rng.IntN(2), rng.IntN(3), rng.IntN(2)
			switch n := rng.IntN(20); {
			case n < 8:
				run(w, "hold")
				run(w, "txn-commit P group=g%d producer=%d t-%d=%d", group, producer, partition, step)
				w.settleHeld([]kafka.ErrorCode{kafka.NoError, kafka.NoError, kafka.RequestTimedOut, kafka.NotEnoughReplicas}[rng.IntN(4)])
			case n < 11:
				run(w, "commit S group=g%d t-%d=%d", group, partition, step)
			case n < 15:
				run(w, "marker commit producer=%d", producer)
			case n < 16:
				run(w, "marker abort producer=%d", producer)
			case n < 17:
				run(w, "offset-delete S group=g%d t-%d=0", group, partition)
			case n < 18:
				run(w, "delete S group=g%d", group)
			default:
				run(w, "failover")
			}
			successor := loadLog(t, w.log)
			for _, ask := range []string{"fetch S group=g0,g1 t-0=0 t-1=0", "fetch S stable group=g0,g1 t-0=0 t-1=0"} {
				if got, want := run(w, "%s", ask), run(successor, "%s", ask); got != want {
					t.Fatalf("seed %d, step %d, %s:\n%sbut from the log:\n%s", seed, step, ask, got, want)
				}
			}
		}
	}
}

// settleHeld ends the appends on hold. Those that time out are in the log nevertheless.
func (w *world) settleHeld(code kafka.ErrorCode) {
	held := w.held
	w.held, w.hold = nil, false
	for _, a := range held {
		if code != kafka.NotEnoughReplicas {
			binary.BigEndian.PutUint64(a.Batch, uint64(len(w.log)))
			w.log = append(w.log, a.Batch...)
		}
		w.do(w.c.Appended(w.now, a.Token, code))
	}
}
