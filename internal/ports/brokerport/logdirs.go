package brokerport

import (
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/testhook"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// logMover is a Node that moves replicas between its log directories.
type logMover interface {
	AlterLogDirs(dirs map[kafka.TopicPartition]string, reply func(map[kafka.TopicPartition]kafka.ErrorCode))
}

// alterReplicaLogDirs begins the moves. As in Kafka, the last directory named for a partition counts.
func (l *Listener) alterReplicaLogDirs(r *wire.Request, req *kmsg.AlterReplicaLogDirsRequest) {
	var asked []kafka.TopicPartition
	dirs := map[kafka.TopicPartition]string{}
	for _, d := range req.Dirs {
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				tp := kafka.TopicPartition{Topic: t.Topic, Partition: p}
				if _, twice := dirs[tp]; !twice {
					asked = append(asked, tp)
				}
				dirs[tp] = d.Dir
			}
		}
	}
	answer := func(codes map[kafka.TopicPartition]kafka.ErrorCode) {
		replyLater(r, func() kmsg.Response { return alterLogDirsAnswer(req, asked, codes) })
	}
	if node, ok := l.node.(logMover); ok {
		node.AlterLogDirs(dirs, answer)
		return
	}
	codes := map[kafka.TopicPartition]kafka.ErrorCode{}
	for _, tp := range asked {
		codes[tp] = kafka.LogDirNotFound
	}
	answer(codes)
}

func alterLogDirsAnswer(req *kmsg.AlterReplicaLogDirsRequest, asked []kafka.TopicPartition, codes map[kafka.TopicPartition]kafka.ErrorCode) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.AlterReplicaLogDirsResponse)
	kafka.SortPartitions(asked)
	for _, tp := range asked {
		if n := len(resp.Topics); n == 0 || resp.Topics[n-1].Topic != tp.Topic {
			resp.Topics = append(resp.Topics, kmsg.AlterReplicaLogDirsResponseTopic{Topic: tp.Topic})
		}
		t := &resp.Topics[len(resp.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.AlterReplicaLogDirsResponseTopicPartition{Partition: tp.Partition, ErrorCode: int16(codes[tp])})
	}
	return resp
}

// describeLogDirs describes the logs of the named partitions, or of all.
func (l *Listener) describeLogDirs(r *wire.Request, req *kmsg.DescribeLogDirsRequest) {
	l.node.LogDirs(func(dirs []brokers.LogDir) {
		replyLater(r, func() kmsg.Response { return logDirsAnswer(req, dirs) })
	})
}

func logDirsAnswer(req *kmsg.DescribeLogDirsRequest, dirs []brokers.LogDir) kmsg.Response {
	var wanted map[kafka.TopicPartition]bool // nil means all
	if req.Topics != nil {
		wanted = map[kafka.TopicPartition]bool{}
		for _, t := range req.Topics {
			for _, p := range t.Partitions {
				wanted[kafka.TopicPartition{Topic: t.Topic, Partition: p}] = true
			}
		}
	}
	resp := req.ResponseKind().(*kmsg.DescribeLogDirsResponse)
	for _, d := range dirs {
		dir := kmsg.NewDescribeLogDirsResponseDir()
		dir.Dir, dir.ErrorCode, dir.TotalBytes, dir.UsableBytes = d.Path, int16(d.Error), d.TotalBytes, d.UsableBytes
		if d.Error == kafka.NoError && filepath.IsAbs(d.Path) { // here, so that a slow disk does not hold up the broker
			dir.TotalBytes, dir.UsableBytes = diskSpace(d.Path)
			if total, usable, ok := testhook.DiskSpace(); ok {
				dir.TotalBytes, dir.UsableBytes = total, usable
			}
		}
		for _, log := range d.Logs {
			if wanted != nil && !wanted[log.Partition] {
				continue
			}
			if n := len(dir.Topics); n == 0 || dir.Topics[n-1].Topic != log.Partition.Topic {
				t := kmsg.NewDescribeLogDirsResponseDirTopic()
				t.Topic = log.Partition.Topic
				dir.Topics = append(dir.Topics, t)
			}
			row := kmsg.NewDescribeLogDirsResponseDirTopicPartition()
			row.Partition, row.Size, row.OffsetLag, row.IsFuture = log.Partition.Partition, log.Size, log.Lag, log.Future
			t := &dir.Topics[len(dir.Topics)-1]
			t.Partitions = append(t.Partitions, row)
		}
		resp.Dirs = append(resp.Dirs, dir)
	}
	return resp
}
