package zktest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func appliedOnce(api string) zktest.Requests {
	return zktest.Requests{API: api, Times: 1, Applied: true}
}

func mustBe(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("got %v, want %v", err, want)
	}
}

// sendBatch sends one record to partition 0 of topic one at a broker, and returns the error.
func sendBatch(ctx context.Context, t *testing.T, client *kgo.Client, to kafka.BrokerID, producer int64, sequence int32) error {
	t.Helper()
	records, err := commitlog.BatchSpec{ProducerID: producer, BaseSequence: sequence, LeaderEpoch: -1}.Encode(
		commitlog.Record{Timestamp: time.Now().UnixMilli(), Value: []byte("v")})
	check(t, err)
	resp, err := (&kmsg.ProduceRequest{TimeoutMillis: 10_000, Topics: []kmsg.ProduceRequestTopic{{Topic: "one",
		Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records}}}}}).RequestWith(ctx, client.Broker(int(to)))
	check(t, err)
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

func TestFailedBatchIsNotOvertaken(t *testing.T) {
	withFaults(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		client, once := c.Client(t, ""), zktest.Requests{API: "Produce", Times: 1}
		send := func(producer int64, sequence int32, want error) {
			t.Helper()
			mustBe(t, sendBatch(ctx, t, client, c.Leader("one", 0), producer, sequence), want)
		}
		check(t, c.FailRequests(once, "NOT_ENOUGH_REPLICAS"))
		send(1, 0, kerr.NotEnoughReplicas)
		send(1, 1, kerr.NotEnoughReplicas)
		c.ClearRequestFaults()
		send(1, 2, kerr.NotEnoughReplicas)
		send(2, 0, nil) // another producer
		for sequence := range int32(3) {
			send(1, sequence, nil)
		}
		mustHold(ctx, t, c, "one", 4)

		check(t, c.FailRequests(once, "INVALID_RECORD")) // that batch will not return
		send(3, 0, kerr.InvalidRecord)
		send(3, 1, nil)

		check(t, c.FailRequests(once, "KAFKA_STORAGE_ERROR"))
		send(4, 0, kerr.KafkaStorageError)
		time.Sleep(2*time.Minute + time.Second)
		send(4, 1, nil)

		once.Overtake = true
		check(t, c.FailRequests(once, "NOT_ENOUGH_REPLICAS"))
		send(5, 0, kerr.NotEnoughReplicas)
		send(5, 1, nil)
		send(5, 0, kerr.OutOfOrderSequenceNumber)
	})
}

func TestAppliedErrorsOfProduce(t *testing.T) {
	withFaults(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		client, leader := c.Client(t, ""), c.Leader("one", 0)
		check(t, c.FailRequests(appliedOnce("Produce"), "REQUEST_TIMED_OUT"))
		check(t, c.FailRequests(appliedOnce("Produce"), "NOT_ENOUGH_REPLICAS_AFTER_APPEND"))
		mustBe(t, sendBatch(ctx, t, client, leader%3+1, -1, -1), kerr.NotLeaderForPartition) // does not count
		mustBe(t, sendBatch(ctx, t, client, leader, -1, -1), kerr.RequestTimedOut)
		mustBe(t, sendBatch(ctx, t, client, leader, -1, -1), kerr.NotEnoughReplicasAfterAppend)
		mustHold(ctx, t, c, "one", 2)

		check(t, c.FailRequests(appliedOnce("Produce"), "REQUEST_TIMED_OUT"))
		check(t, produceOne(ctx, client)) // it is idempotent
		mustHold(ctx, t, c, "one", 3)
	})
}

func TestTimeoutWithoutAcksHits(t *testing.T) {
	for notApplied, records := range map[bool]int64{false: 1, true: 0} {
		withFaults(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
			check(t, c.FailRequests(zktest.Requests{API: "Produce", Times: 1, NotApplied: notApplied}, "REQUEST_TIMED_OUT"))
			check(t, produceOne(ctx, c.Client(t, "", kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.NoAck()))))
			time.Sleep(time.Second) // the producer does not wait for the broker
			mustHaveHits(t, c, "Produce", 1)
			mustHold(ctx, t, c, "one", records)
		})
	}
}

func TestAppliedTimeouts(t *testing.T) {
	withFaults(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		admin := kadm.NewClient(c.Client(t, ""))
		for _, api := range []string{"CreateTopics", "CreatePartitions", "DeleteTopics", "DeleteRecords"} {
			check(t, c.FailRequests(appliedOnce(api), "REQUEST_TIMED_OUT"))
		}
		mustExist := func(partition int32, want bool) {
			t.Helper()
			check(t, c.Await(ctx, func() bool {
				_, exists := c.Partition("new", partition)
				return exists == want
			}))
		}
		_, err := admin.CreateTopic(ctx, 1, 1, nil, "new")
		mustBe(t, err, kerr.RequestTimedOut)
		mustExist(0, true)
		added, err := admin.UpdatePartitions(ctx, 2, "new")
		mustBe(t, errors.Join(err, added.Error()), kerr.RequestTimedOut)
		mustExist(1, true)
		_, err = admin.DeleteTopic(ctx, "new")
		mustBe(t, err, kerr.RequestTimedOut)
		mustExist(0, false)

		var offsets kadm.Offsets
		offsets.AddOffset("one", 0, 1, -1)
		check(t, produceOne(ctx, c.Client(t, "")))
		_, _ = admin.DeleteRecords(ctx, offsets) // franz-go may retry it
		if starts, err := admin.ListStartOffsets(ctx, "one"); err != nil || starts["one"][0].Offset != 1 {
			t.Errorf("the log starts at %v: %v", starts, err)
		}

		offsets.AddOffset("t", 0, 1, -1)
		check(t, c.FailRequests(zktest.Requests{API: "OffsetCommit", Topic: "one", Times: 1, Applied: true}, "REQUEST_TIMED_OUT"))
		committed, err := admin.CommitOffsets(ctx, "g", offsets)
		check(t, errors.Join(err, committed["t"][0].Err))
		mustBe(t, committed["one"][0].Err, kerr.RequestTimedOut)
		if stored, err := admin.FetchOffsets(ctx, "g"); err != nil || stored["one"][0].At != 1 {
			t.Errorf("stored are %v: %v", stored, err)
		}
	})
}

func TestAppliedErrorsOfGroups(t *testing.T) {
	withFaults(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		client := c.Client(t, "", kgo.ConsumerGroup("g"), kgo.ConsumeTopics("one"))
		settled := func() (member string, generation int32) {
			t.Helper()
			time.Sleep(15 * time.Second) // a third of the session timeout
			groups, err := kadm.NewClient(c.Client(t, "")).DescribeGroups(ctx, "g")
			check(t, err)
			if g := groups["g"]; g.State != "Stable" || len(g.Members) != 1 {
				t.Fatalf("the group is %s with %d members", g.State, len(g.Members))
			}
			return client.GroupMetadata()
		}
		first, _ := settled()
		check(t, c.FailRequests(appliedOnce("Heartbeat"), "UNKNOWN_MEMBER_ID"))
		second, generation := settled()
		if second == first {
			t.Error("the member has kept its id")
		}

		// A leader that joins again starts a rebalance by itself, so ask in its name.
		check(t, c.FailRequests(appliedOnce("OffsetCommit"), "REBALANCE_IN_PROGRESS"))
		resp, err := (&kmsg.OffsetCommitRequest{Group: "g", MemberID: second, Generation: generation, Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "one",
			Partitions: []kmsg.OffsetCommitRequestTopicPartition{{}}}}}).RequestWith(ctx, c.Client(t, ""))
		check(t, err)
		mustBe(t, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode), kerr.RebalanceInProgress)
		if member, next := settled(); member != second || next != generation+1 {
			t.Errorf("%s in generation %d has become %s in %d", second, generation, member, next)
		}
	})
}

func TestAppliedFencing(t *testing.T) {
	withFaults(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		producer := transactional(t, c, "at commit")
		begin(ctx, t, producer, "aborted")
		check(t, c.FailRequests(appliedOnce("EndTxn"), "PRODUCER_FENCED"))
		mustBe(t, producer.EndTransaction(ctx, kgo.TryCommit), kerr.ProducerFenced)

		// Each broker leads one of the partitions, so two of them are not the coordinator.
		for p := range int32(3) {
			producer = transactional(t, c, "at write")
			begin(ctx, t, producer, "aborted")
			check(t, c.FailRequests(appliedOnce("Produce"), "PRODUCER_FENCED"))
			check(t, produceOne(ctx, c.Client(t, ""))) // it has no transactional id, so it does not count
			mustBe(t, producer.ProduceSync(ctx, &kgo.Record{Topic: "t", Partition: p}).FirstErr(), kerr.InvalidProducerEpoch)
		}

		// A producer that is fenced already leaves its successor alone.
		old, successor := transactional(t, c, "twice"), transactional(t, c, "twice")
		begin(ctx, t, old, "aborted")
		begin(ctx, t, successor, "committed")
		check(t, c.FailRequests(appliedOnce("EndTxn"), "PRODUCER_FENCED"))
		mustBe(t, old.EndTransaction(ctx, kgo.TryCommit), kerr.ProducerFenced)
		c.ClearRequestFaults()
		check(t, successor.EndTransaction(ctx, kgo.TryCommit))

		start := time.Now()
		mustRead(ctx, t, c, "committed")
		if waited := time.Since(start); waited > 20*time.Second {
			t.Errorf("a transaction stayed open for %v", waited)
		}
	})
}

func TestFaultHoldsForWaitingFetch(t *testing.T) {
	always := zktest.Requests{API: "Fetch"}
	for name, set := range map[string]func(*zktest.Cluster) error{
		"fail":    func(c *zktest.Cluster) error { return c.FailRequests(always, "NOT_LEADER_OR_FOLLOWER") },
		"session": func(c *zktest.Cluster) error { return c.FailRequests(always, "FETCH_SESSION_ID_NOT_FOUND") },
		"delay":   func(c *zktest.Cluster) error { return c.DelayRequests(always, time.Hour) },
		"lose":    func(c *zktest.Cluster) error { return c.LoseAnswers(always) },
	} {
		t.Run(name, func(t *testing.T) {
			withFaults(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				answered := waitingFetch(ctx, t, c, c.Client(t, ""))
				check(t, set(c))
				check(t, produceOne(ctx, c.Client(t, "")))
				time.Sleep(time.Second)
				got := "waits"
				select {
				case got = <-answered:
				default:
				}
				if want := map[string]string{"fail": "0 6 0", "session": "70", "delay": "waits", "lose": "lost"}[name]; got != want {
					t.Errorf("got %q, want %q", got, want)
				}
				c.ClearRequestFaults()
			})
		})
	}
}

// waitingFetch returns once a fetch waits at the leader of topic one. The channel gets "lost", or the
// error code of the answer, followed by the partition's code and number of bytes.
func waitingFetch(ctx context.Context, t *testing.T, c *zktest.Cluster, client *kgo.Client) <-chan string {
	topics, err := kadm.NewClient(client).ListTopics(ctx, "one")
	check(t, err)
	req, row := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	req.MinBytes, req.MaxWaitMillis, req.SessionEpoch, row.PartitionMaxBytes = 1, 60_000, -1, 1<<20
	req.Topics = []kmsg.FetchRequestTopic{{Topic: "one", TopicID: topics["one"].ID, Partitions: []kmsg.FetchRequestTopicPartition{row}}}
	answered, leader := make(chan string, 1), client.Broker(int(c.Leader("one", 0)))
	go func() {
		switch resp, err := req.RequestWith(ctx, leader); {
		case err != nil:
			answered <- "lost"
		case len(resp.Topics) == 0:
			answered <- fmt.Sprint(resp.ErrorCode)
		default:
			p := resp.Topics[0].Partitions[0]
			answered <- fmt.Sprint(resp.ErrorCode, p.ErrorCode, len(p.RecordBatches))
		}
	}()
	time.Sleep(time.Second)
	return answered
}

func TestFaultEndsTheWaitOfLiveFetchesOnly(t *testing.T) {
	withFaults(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		gone := c.Client(t, "")
		waitingFetch(ctx, t, c, gone)
		gone.Close()
		answered := waitingFetch(ctx, t, c, c.Client(t, ""))
		start := time.Now()
		check(t, c.FailRequests(zktest.Requests{API: "Fetch", Topic: "one", Times: 2}, "OFFSET_OUT_OF_RANGE"))
		if got := <-answered; got != "0 1 0" || time.Since(start) > time.Second {
			t.Errorf("got %q after %v", got, time.Since(start))
		}
		synctest.Wait()
		if left := c.RequestFaults(); len(left) != 1 {
			t.Errorf("left are %q", left)
		}
		c.ClearRequestFaults()
	})
}

func TestInjectedErrorsFitTheVersion(t *testing.T) {
	withFaults(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		fetch := kmsg.NewPtrFetchRequest()
		fetch.Topics = []kmsg.FetchRequestTopic{{Topic: "one", Partitions: []kmsg.FetchRequestTopicPartition{{}}}}
		for _, tc := range []struct {
			req       kmsg.Request
			since     int16
			error, by *kerr.Error
		}{
			{&kmsg.EndTxnRequest{}, 2, kerr.ProducerFenced, kerr.InvalidProducerEpoch},
			{&kmsg.InitProducerIDRequest{}, 4, kerr.ProducerFenced, kerr.InvalidProducerEpoch},
			{&kmsg.AddPartitionsToTxnRequest{Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "one", Partitions: []int32{0}}}}, 2, kerr.ProducerFenced, kerr.InvalidProducerEpoch},
			{&kmsg.AddOffsetsToTxnRequest{}, 4, kerr.TransactionAbortable, kerr.InvalidTxnState},
			{fetch, 6, kerr.KafkaStorageError, kerr.NotLeaderForPartition},
		} {
			for version, want := range map[int16]*kerr.Error{tc.since - 1: tc.by, tc.since: tc.error} {
				name, versions := kmsg.NameForKey(tc.req.Key()), kversion.Stable()
				versions.SetMaxKeyVersion(tc.req.Key(), version)
				check(t, c.FailRequests(zktest.Requests{API: name, Times: 1}, tc.error.Message))
				resp, err := c.Client(t, "", kgo.MaxVersions(versions)).Broker(1).Request(ctx, tc.req)
				check(t, err)
				if got := fmt.Sprintf("%+v", resp); !strings.Contains(got, fmt.Sprintf("ErrorCode:%d ", want.Code)) {
					t.Errorf("%s v%d: got %s, want %s", name, version, got, want.Message)
				}
			}
		}
	})
}

func TestRealStorageErrorFitsTheVersion(t *testing.T) {
	withFaults(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		leader := c.Leader("one", 0)
		check(t, c.FailLogDir(ctx, leader, kafka.TopicPartition{Topic: "one"}))
		for version, want := range map[int16]error{5: kerr.NotLeaderForPartition, 6: kerr.KafkaStorageError} {
			fetch, versions := kmsg.NewPtrFetchRequest(), kversion.Stable()
			fetch.Topics = []kmsg.FetchRequestTopic{{Topic: "one", Partitions: []kmsg.FetchRequestTopicPartition{{}}}}
			versions.SetMaxKeyVersion(fetch.Key(), version)
			resp, err := fetch.RequestWith(ctx, c.Client(t, "", kgo.MaxVersions(versions)).Broker(int(leader)))
			check(t, err)
			mustBe(t, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode), want)
		}
	})
}

func TestDeniedRequestEvictsNobody(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		member := c.Client(t, "admin", kgo.ConsumerGroup("g"), kgo.ConsumeTopics("one"), kgo.DisableAutoCommit())
		time.Sleep(15 * time.Second)
		commit := &kmsg.OffsetCommitRequest{Group: "g", Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "one", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{}}}}}
		commit.MemberID, commit.Generation = member.GroupMetadata()
		coordinator := int(kadm.NewClient(member).FindGroupCoordinators(ctx, "g")["g"].NodeID)
		check(t, c.FailRequests(appliedOnce("OffsetCommit"), "UNKNOWN_MEMBER_ID"))
		for _, step := range []struct {
			user string
			want error
		}{{"nobody", kerr.GroupAuthorizationFailed}, {"admin", kerr.UnknownMemberID}} {
			resp, err := commit.RequestWith(ctx, c.Client(t, step.user).Broker(coordinator))
			check(t, err)
			mustBe(t, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode), step.want)
		}
	}, zktest.Release("3.9"), zktest.Secure(), zktest.Topic("one", 1, 3))
}

// logged keeps what a test logs.
type logged struct {
	testing.TB
	lines []string
}

func (l *logged) Log(args ...any) { l.lines = append(l.lines, fmt.Sprint(args...)) }

func TestErrorWithoutItsStateWarns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &logged{TB: t}
		c := zktest.StartCluster(log, zktest.InMemory())
		check(t, c.FailRequests(zktest.Requests{API: "Produce"}, "NOT_ENOUGH_REPLICAS"))
		check(t, c.FailRequests(zktest.Requests{API: "Produce"}, "REQUEST_TIMED_OUT"))
		check(t, c.FailRequests(zktest.Requests{API: "Heartbeat", NotApplied: true}, "UNKNOWN_MEMBER_ID"))
		check(t, c.FailRequests(zktest.Requests{API: "Heartbeat"}, "UNKNOWN_MEMBER_ID"))
		wantError(t, c.FailRequests(zktest.Requests{API: "Produce", Applied: true, NotApplied: true}, "REQUEST_TIMED_OUT"), "leave one out")
		mustHaveHits(t, c, "Heartbeat", 0)
		want := []string{"zktest: warning: this fault only sends UNKNOWN_MEMBER_ID, but when Kafka sends that to Heartbeat, " +
			"the member is removed from its group; set applied to bring that about"}
		if !slices.Equal(log.lines, want) {
			t.Errorf("logged %q", log.lines)
		}
	})
}
