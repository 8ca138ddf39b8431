package brokerport_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// leaderWith starts a broker that leads orders and the offsets topic, with a topic default.
func leaderWith(t *testing.T, key, value string) (*broker, *wire.Conn) {
	t.Helper()
	b := start(t, brokerOptions{id: 1, change: func(o *brokers.Options) {
		o.Logs.Topic = brokers.DefaultTopicConfig().With(map[string]string{key: value})
	}})
	b.lead(t, orders, topic{kafka.OffsetsTopic, kafka.TopicID{77}, 1})
	return b, dial(t, b)
}

func commitOf(offset int64, metadata string) *kmsg.OffsetCommitRequest {
	return &kmsg.OffsetCommitRequest{Group: "g", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: "orders", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset, Metadata: &metadata}}}}}
}

func TestOffsetsOfVersion0AreInZooKeeper(t *testing.T) {
	b := start(t, brokerOptions{id: 1})
	b.lead(t, orders) // it coordinates no group
	c := dial(t, b)
	for _, offset := range []int64{41, 42} {
		if code := ask[*kmsg.OffsetCommitResponse](t, c, commitOf(offset, ""), 0).Topics[0].Partitions[0].ErrorCode; code != 0 {
			t.Fatalf("commit: %d", code)
		}
	}
	nodes, err := b.store.Read(t.Context(), []zkpaths.Read{{Op: zkpaths.GetData, Path: "/consumers/g/offsets/orders/0"}})
	if err != nil || string(nodes[0].Data) != "42" {
		t.Errorf("znode: %v, %v", nodes, err)
	}
	fetch := &kmsg.OffsetFetchRequest{Group: "g", Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "orders", Partitions: []int32{0, 99}}}}
	if rows := ask[*kmsg.OffsetFetchResponse](t, c, fetch, 0).Topics[0].Partitions; rows[0].Offset != 42 || rows[1].ErrorCode != 3 {
		t.Errorf("fetched %+v", rows)
	}
}

func TestProfileLimitsVersions(t *testing.T) {
	b := start(t, brokerOptions{id: 1, release: "2.6", change: func(o *brokers.Options) { o.Release = kafka.ProtocolVersion{} }})
	got := map[kmsg.Key]int16{}
	for _, row := range b.port.Table() {
		got[kmsg.Key(row.Key)] = row.Max
	}
	for key, want := range map[kmsg.Key]int16{kmsg.Fetch: 11, kmsg.Metadata: 9, kmsg.Produce: 8, kmsg.LeaderAndISR: 7} {
		if got[key] != want {
			t.Errorf("%s up to %d, want %d", key.Name(), got[key], want)
		}
	}
}

func TestGroupRecordsObeyMaxMessageBytes(t *testing.T) {
	_, c := leaderWith(t, "max.message.bytes", "1000")
	if code := ask[*kmsg.OffsetCommitResponse](t, c, commitOf(1, strings.Repeat("x", 2000)), 8).Topics[0].Partitions[0].ErrorCode; code != 28 {
		t.Errorf("commit: %d, want INVALID_COMMIT_OFFSET_SIZE", code)
	}
	joined := ask[*kmsg.JoinGroupResponse](t, c, &kmsg.JoinGroupRequest{Group: "h", SessionTimeoutMillis: 60_000, RebalanceTimeoutMillis: 60_000,
		ProtocolType: "p", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "n", Metadata: make([]byte, 2000)}}}, 3)
	if code := ask[*kmsg.SyncGroupResponse](t, c, &kmsg.SyncGroupRequest{Group: "h", Generation: joined.Generation, MemberID: joined.MemberID}, 2).ErrorCode; code != -1 {
		t.Errorf("sync: %d, want UNKNOWN_SERVER_ERROR", code)
	}
}

func TestOnlyTheAdminClientWritesInternalTopics(t *testing.T) {
	b, c := leaderWith(t, "cleanup.policy", "delete")
	admin, err := wire.Dial(t.Context(), b.addr(), wire.DialOptions{ClientID: "__admin_client"})
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	for conn, want := range map[*wire.Conn]kafka.ErrorCode{c: kafka.InvalidTopicException, admin: kafka.NoError} {
		if code := ask[*kmsg.ProduceResponse](t, conn, produceTo(1, kafka.OffsetsTopic, 0, batch("a")), 11).Topics[0].Partitions[0].ErrorCode; code != int16(want) {
			t.Errorf("%d, want %s", code, want)
		}
	}
}

func TestAllBadRecordsAreNamed(t *testing.T) {
	_, c := leaderWith(t, "message.timestamp.before.max.ms", "3600000")
	records := commitlog.Encode(commitlog.Record{Timestamp: 1}, commitlog.Record{Timestamp: time.Now().UnixMilli()}, commitlog.Record{Timestamp: 2})
	row := ask[*kmsg.ProduceResponse](t, c, produceTo(1, "orders", 0, records), 11).Topics[0].Partitions[0]
	if row.ErrorCode != int16(kafka.InvalidTimestamp) || row.LogStartOffset != 0 || len(row.ErrorRecords) != 2 || row.ErrorRecords[1].RelativeOffset != 2 {
		t.Errorf("%+v", row)
	}
}

func TestZstdTopicNeedsFetch10(t *testing.T) {
	_, c := leaderWith(t, "compression.type", "zstd")
	for version, want := range map[int16]kafka.ErrorCode{4: kafka.UnsupportedCompressionType, 9: kafka.UnsupportedCompressionType, 10: kafka.NoError} {
		if code := ask[*kmsg.FetchResponse](t, c, plainFetch("orders", 0, 0), version).Topics[0].Partitions[0].ErrorCode; code != int16(want) {
			t.Errorf("version %d: %d, want %s", version, code, want)
		}
	}
}
