package transactions

import (
	"bytes"
	"context"
	"encoding/hex"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
)

var recordKafka = flag.Bool("record", false, "hold the conversation with a real Kafka 3.9.1, and save its answers and its log in testdata")

const (
	kafkaAnswers = "testdata/kafka-3.9.1-answers.txt"
	kafkaLog     = "testdata/kafka-3.9.1-state.log"
)

// converse returns a transcript of requests that take two ids through all states.
func converse(ask func(kmsg.Request) string) string {
	timeout := func(ms int32) kmsg.Request {
		req := initOf("id", -1, -1)
		req.TransactionTimeoutMillis = ms
		return req
	}
	internal, batched := add(0, 1, 0), verify(1, 0, 2)
	internal.Topics = append(internal.Topics, kmsg.AddPartitionsToTxnRequestTopic{Topic: kafka.OffsetsTopic, Partitions: []int32{0}})
	batched.Transactions[0].TransactionalID, batched.Transactions[0].VerifyOnly = "other", false
	batched.Transactions = append(batched.Transactions, verify(0, 1, 0, 2).Transactions...)
	list := func(millis int64, producers []int64, states ...string) kmsg.Request {
		return &kmsg.ListTransactionsRequest{Version: 1, DurationFilterMillis: millis, ProducerIDFilters: producers, StateFilters: states}
	}
	var out strings.Builder
	for i, req := range []kmsg.Request{
		describe("id", ""), add(0, 0, 0), verify(0, 0, 0), addOffsets(0, 0), end(0, 0, true),
		initOf("", -1, -1), timeout(0), timeout(900001), initOf("id", 3, -1), initOf("id", -1, 3),
		initOf("id", -1, -1), initOf("other", 77, 9), initOf("id", -1, -1), describe("id", "other"),
		end(0, 1, true), end(0, 1, false), verify(0, 1, 0),
		add(0, 0, 0), version(1, add(0, 0, 0)), add(0, 2, 0), add(1, 1, 0), add(0, 1, 0, 9), internal,
		add(0, 1, 0), add(0, 1, 0), add(0, 1, 1, 0), addOffsets(0, 1), addOffsets(0, 0), version(1, addOffsets(0, 0)),
		batched, version(4, verify(0, 1, 2)), verify(0, 0, 0), verify(0, 1, 0, 9), describe("id", "other"),
		end(0, 0, true), version(1, end(0, 0, true)), end(0, 2, true), end(1, 1, true),
		end(0, 1, true), end(0, 1, true), end(0, 1, false), verify(0, 1, 0), describe("id"),
		list(-1, nil), list(-1, []int64{1}), list(-1, nil, "Ongoing", "Dead", "ongoing"), list(-1, nil, "no"), list(3600000, nil), version(0, list(0, nil)),
		add(0, 1, 2), end(0, 1, false), end(0, 1, false), end(0, 1, true), describe("id"),
		initOf("id", 0, 1), initOf("id", 0, 1), initOf("id", 0, 0), version(3, initOf("id", 0, 0)), initOf("id", 1, 2), describe("id"),
		add(0, 2, 1), initOf("id", -1, -1), end(0, 2, true), initOf("id", 0, 2), describe("id"),
		add(0, 4, 1), initOf("id", 0, 4), describe("id"), add(0, 5), describe("id"), end(0, 5, true), describe("id"),
	} {
		fmt.Fprintf(&out, "%d %s v%d: %s\n", i, kmsg.NameForKey(req.Key()), req.GetVersion(), ask(req))
	}
	return out.String()
}

func TestRecordKafka(t *testing.T) {
	if !*recordKafka {
		t.Skip("it rewrites testdata: give -record")
	}
	dir := t.TempDir()
	k := testenv.KafkaBroker(t, testenv.ZooKeeper(t).Addr(), "3.9.1", "log.dirs="+dir, "transaction.state.log.num.partitions=1", "offsets.topic.num.partitions=1")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(k.Addr()))
	noError(t, err)
	defer client.Close()
	admin := kadm.NewClient(client)
	_, err = admin.CreateTopic(ctx, 3, 1, nil, "t")
	noError(t, err)
	for admin.FindGroupCoordinators(ctx, "g").Error() != nil || admin.FindTxnCoordinators(ctx, "id").Error() != nil {
		noError(t, ctx.Err())
	}
	conn, err := wire.Dial(ctx, k.Addr(), wire.DialOptions{})
	noError(t, err)
	defer conn.Close()
	ask := func(req kmsg.Request) string { // as a client does: again until the answer is final
		for ; ; time.Sleep(50 * time.Millisecond) {
			resp, err := conn.Request(ctx, req)
			noError(t, err)
			if w := words(resp); !strings.Contains(w, "COORDINATOR") && !strings.Contains(w, "CONCURRENT") && !strings.Contains(w, "Prepare") {
				return w
			}
		}
	}
	answers := converse(func(req kmsg.Request) string {
		defer ask(describe("id"))
		return ask(req)
	})
	log, err := os.ReadFile(filepath.Join(dir, kafka.TransactionTopic+"-0", "00000000000000000000.log"))
	noError(t, err)
	noError(t, os.WriteFile(kafkaAnswers, []byte(answers), 0o644))
	noError(t, os.WriteFile(kafkaLog, log, 0o644))
}

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func golden(t testing.TB, path string) []byte {
	data, err := os.ReadFile(path)
	noError(t, err)
	return data
}

// recordsIn prints the records of a log without their times, and checks that each encodes as it was.
func recordsIn(t *testing.T, log []byte) (out []string) {
	for b, err := range commitlog.Batches(log) {
		noError(t, err)
		records, err := b.Records()
		noError(t, err)
		for _, r := range records {
			s, err := decodeValue(r.Value)
			noError(t, err)
			// Kafka writes several partitions in the order of a hash table.
			if again := encodeValue(s); len(again) != len(r.Value) || len(s.partitions) < 2 && !bytes.Equal(again, r.Value) {
				t.Errorf("%x is written as %x", r.Value, again)
			}
			s.started, s.updated = min(s.started, 0), min(s.updated, 0)
			out = append(out, fmt.Sprintf("%x attributes=%d producer=%d %v", r.Key, b.Attributes(), b.ProducerID(), s))
		}
	}
	return out
}

func TestAnswersAndRecordsAreKafkas(t *testing.T) {
	r := newRig(t)
	if diff := cmp.Diff(string(golden(t, kafkaAnswers)), converse(r.ask)); diff != "" {
		t.Errorf("answers (-Kafka +ours):\n%s", diff)
	}
	if diff := cmp.Diff(recordsIn(t, golden(t, kafkaLog)), recordsIn(t, r.log)); diff != "" {
		t.Errorf("records (-Kafka +ours):\n%s", diff)
	}
	loaded := newRig(t, golden(t, kafkaLog))
	r.want(loaded.ask(describe("id", "other")), r.ask(describe("id", "other")))
}

// Version 1 is flexible, and later releases add tagged fields to it (KIP-915).
func TestVersion1IsRead(t *testing.T) {
	value, err := hex.DecodeString("0001" + "0000000000000005" + "0003" + "0000ea60" + "01" + "02" + "0274" + "02" + "00000002" + "016302abcd" +
		"0000018bcfe56800" + "0000018bcfe56800" + "016401ff")
	noError(t, err)
	newRig(t, rawRecord(encodeKey("id"), value)).wantState("Ongoing 5/3 [t-2]")
}
