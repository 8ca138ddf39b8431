package brokermeta

import (
	"errors"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestLogDirsAreReadInEveryVersion(t *testing.T) {
	type partitions = []kmsg.DescribeLogDirsResponseDirTopicPartition
	resp := kmsg.DescribeLogDirsResponse{Dirs: []kmsg.DescribeLogDirsResponseDir{
		{Dir: "/a", TotalBytes: 9, UsableBytes: 2, Topics: []kmsg.DescribeLogDirsResponseDirTopic{
			{Topic: "t", Partitions: partitions{{Partition: 1, Size: 1<<40 + 1<<31}, {Partition: 2, OffsetLag: 7, IsFuture: true}}},
			{Topic: "u", Partitions: partitions{{Size: 3}}}}},
		{Dir: "/b", ErrorCode: int16(kafka.KafkaStorageError)}}}
	want := []LogDir{
		{Path: "/a", Replicas: []Replica{{kafka.TopicPartition{Topic: "t", Partition: 1}, 1<<40 + 1<<31, false},
			{kafka.TopicPartition{Topic: "t", Partition: 2}, 0, true}, {kafka.TopicPartition{Topic: "u"}, 3, false}}},
		{Path: "/b", Error: kafka.KafkaStorageError, Replicas: []Replica{}}}
	for resp.Version = 0; resp.Version <= (logDirsWalk{}).MaxVersion(); resp.Version++ {
		read := func(data []byte) ([]LogDir, error) {
			w := logDirsWalk{&kmsg.DescribeLogDirsRequest{Version: resp.Version}}.ResponseKind().(*walkedLogDirs)
			err := w.ReadFrom(data)
			return w.dirs, err
		}
		want[0].Volume = Volume{-1, -1}
		if resp.Version >= 4 {
			want[0].Volume = Volume{9, 2}
		}
		data := resp.AppendTo(nil)
		if got, err := read(data); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("version %d: %+v, %v", resp.Version, got, err)
		}
		for n := range len(data) - 1 { // the last byte may be the response's own tags
			if _, err := read(data[:n]); err == nil {
				t.Errorf("version %d: %d of %d bytes are accepted", resp.Version, n, len(data))
			}
		}
	}
}

// Such a directory lists no replica, although it works.
func TestLogDirsWithAnotherErrorAreUnknown(t *testing.T) {
	inChroot := fake{id: 2, change: func(resp kmsg.Response) bool {
		if r, ok := resp.(*kmsg.DescribeLogDirsResponse); ok {
			r.Dirs = []kmsg.DescribeLogDirsResponseDir{{Dir: "/a", ErrorCode: int16(kafka.UnknownServerError)}}
		}
		return true
	}}
	b := prober.Ask(t.Context(), registered(t, nil, at(inChroot.serve(t))), LogDirs).Broker(2)
	if b.LogDirs.Known || !errors.Is(b.LogDirs.Err, ErrUndescribedDir) {
		t.Errorf("got %+v", b.LogDirs)
	}
}

func FuzzLogDirs(f *testing.F) {
	resp := kmsg.DescribeLogDirsResponse{Version: 4, Dirs: []kmsg.DescribeLogDirsResponseDir{{Dir: "/a", TotalBytes: 9, UsableBytes: 2}}}
	f.Add(resp.AppendTo(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		w := logDirsWalk{&kmsg.DescribeLogDirsRequest{Version: 4}}.ResponseKind().(*walkedLogDirs)
		_ = w.ReadFrom(data) // most inputs are cut short
		for _, dir := range w.dirs {
			if dir.NearlyFull(0) && dir.Usable < 0 {
				t.Errorf("unknown space counts as full: %+v", dir)
			}
		}
	})
}
