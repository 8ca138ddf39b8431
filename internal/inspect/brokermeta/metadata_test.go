package brokermeta

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The library writes each version that it can negotiate, so a new one that the walk misreads fails here.
func TestWalkOfMetadata(t *testing.T) {
	type ids = treetest.IDs
	g := treetest.Healthy()
	g.Topic("missing", ids{11})
	g.Topic("deleted", ids{11})
	g.Set(zkpaths.DeleteTopicPath("deleted"), nil)
	zk, err := zkmeta.Read(t.Context(), g.Tree)
	if err != nil {
		t.Fatal(err)
	}
	resp := kmsg.NewPtrMetadataResponse()
	resp.Brokers, resp.ClusterID = []kmsg.MetadataResponseBroker{{NodeID: 11, Host: "a", Rack: new("r")}, {NodeID: 12, Host: "b"}}, new("ours")
	resp.Topics = []kmsg.MetadataResponseTopic{
		{Topic: new("extra"), Partitions: []kmsg.MetadataResponseTopicPartition{{Replicas: []int32{1}}}},
		{Topic: new("pay"), TopicID: [16]byte{9}, Partitions: []kmsg.MetadataResponseTopicPartition{
			{Partition: 1, Leader: 13, Replicas: []int32{12, 13, 11}, ISR: []int32{13}, OfflineReplicas: []int32{12}},
			{Partition: 0, Leader: 11, Replicas: []int32{13, 12, 11}, ISR: []int32{12, 11, 13}}}}, // another order, and an older epoch
		{Topic: new("log"), Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: 11, LeaderEpoch: 99, Replicas: []int32{11, 12}, ISR: []int32{11, 12}}}},
	}
	resp.Topics[1].Partitions[0].UnknownTags.Set(5, []byte("later"))
	all := cmp.AllowUnexported(View{})
	for resp.Version = 0; resp.Version <= resp.MaxVersion(); resp.Version++ {
		moved := &PartitionView{13, -1, ids{12, 13, 11}, ids{13}}
		want := View{Extra: []string{"extra"}, Missing: []string{"missing"}, TopicIDs: map[string]kafka.TopicID{},
			Partitions: map[kafka.TopicPartition]*PartitionView{{Topic: "pay", Partition: 1}: moved, {Topic: "log", Partition: 1}: nil}}
		if resp.Version >= 7 {
			moved.LeaderEpoch, want.Partitions[kafka.TopicPartition{Topic: "log"}] = 0, &PartitionView{11, 99, ids{11, 12}, ids{11, 12}}
		}
		if resp.Version >= 10 {
			want.TopicIDs["pay"] = kafka.TopicID{9}
		}
		got, data := metadataWalk{&kmsg.MetadataRequest{Version: resp.Version}, zk}.ResponseKind().(*walkedMetadata), resp.AppendTo(nil)
		if err := got.ReadFrom(data); err != nil || !cmp.Equal(want, got.view, all) {
			t.Errorf("version %d: %v\n%s", resp.Version, err, cmp.Diff(want, got.view, all))
		}
		for n := range len(data) - 7 { // what follows the topics is not read
			if got.ReadFrom(data[:n]) == nil {
				t.Errorf("version %d: the first %d bytes pass for a response", resp.Version, n)
			}
		}
	}
}

func TestWalkOfOffsets(t *testing.T) {
	rows := []kafka.TopicPartition{{Topic: "a"}, {Topic: "a", Partition: 1}, {Topic: "b"}}
	query := offsetQuery{asDebugger, len(rows), func(i int) (kafka.TopicPartition, int32) { return rows[i], -1 }}
	resp := &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{
		{Topic: "a", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: 1<<40 + 1<<31, OldStyleOffsets: []int64{1, 2}}, {Partition: 9}}},
		{Topic: "b", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{ErrorCode: int16(Ahead), Offset: -1}}}}}
	for resp.Version = 0; resp.Version <= resp.MaxVersion(); resp.Version++ {
		want := []offsetAnswer{{0, kafka.NoError, 1<<40 + 1<<31}, {2, Ahead, -1}}
		if resp.Version == 0 {
			want[0].offset = -1
		}
		got := offsetsWalk{&kmsg.ListOffsetsRequest{Version: resp.Version}, query}.ResponseKind().(*walkedOffsets)
		if err := got.ReadFrom(resp.AppendTo(nil)); err != nil || !slices.Equal(want, got.answers) {
			t.Errorf("version %d: %v, %v", resp.Version, got.answers, err)
		}
	}
}
