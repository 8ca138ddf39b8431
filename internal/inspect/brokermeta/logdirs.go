package brokermeta

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func (c connection) logDirs(ctx context.Context) ([]LogDir, error) {
	answer, err := c.Request(ctx, logDirsWalk{kmsg.NewPtrDescribeLogDirsRequest()})
	if err != nil {
		return nil, err
	}
	resp := answer.(*walkedLogDirs)
	if resp.ErrorCode == 0 && len(resp.dirs) == 0 { // how Kafka refuses before version 3
		resp.ErrorCode = int16(kafka.ClusterAuthorizationFailed)
	}
	slices.SortFunc(resp.dirs, func(a, b LogDir) int { return cmp.Compare(a.Path, b.Path) })
	for _, dir := range resp.dirs {
		if err := diskcheck.CheckDir(dir.Path, dir.Error); err != nil {
			return nil, fmt.Errorf("%w: it %w", ErrUndescribedDir, err)
		}
	}
	return resp.dirs, refusal(resp.ErrorCode, "Describe")
}

// logDirsWalk is a DescribeLogDirs request whose response is read straight into LogDirs. All brokers answer at
// once, and to decode each response first would double the memory that they need.
type logDirsWalk struct{ *kmsg.DescribeLogDirsRequest }

type walkedLogDirs struct {
	*kmsg.DescribeLogDirsResponse
	dirs []LogDir
}

func (logDirsWalk) MaxVersion() int16 { return 4 }

func (w logDirsWalk) ResponseKind() kmsg.Response {
	return &walkedLogDirs{DescribeLogDirsResponse: w.DescribeLogDirsRequest.ResponseKind().(*kmsg.DescribeLogDirsResponse)}
}

func (w *walkedLogDirs) ReadFrom(src []byte) error {
	r := fields{src: src, version: w.Version, flexible: w.IsFlexible()}
	r.take(4) // throttle time
	if r.version >= 3 {
		w.ErrorCode = r.int16()
	}
	for n := r.count(); n > 0 && !r.short; n-- {
		dir := LogDir{Error: kafka.ErrorCode(r.int16()), Path: string(r.text())}
		counting, total := r, 0
		eachReplica(&counting, func([]byte, Replica) { total++ })
		dir.Replicas = make([]Replica, 0, total)
		var topic string
		eachReplica(&r, func(name []byte, replica Replica) {
			if topic != string(name) {
				topic = string(name)
			}
			replica.Topic = topic
			dir.Replicas = append(dir.Replicas, replica)
		})
		var size, usable int64 = -1, -1
		if r.version >= 4 {
			size, usable = r.int64(), r.int64()
		}
		dir.Volume = VolumeOf(dir.Path, dir.Error, size, usable)
		r.tags()
		w.dirs = append(w.dirs, dir)
	}
	return r.err()
}

// eachReplica reads the topics of one log directory. It leaves the name of each replica's topic to f.
func eachReplica(r *fields, f func(topic []byte, _ Replica)) {
	for topics := r.count(); topics > 0 && !r.short; topics-- {
		name := r.text()
		for n := r.count(); n > 0 && !r.short; n-- {
			var replica Replica
			replica.Partition = r.int32()
			replica.Size = r.int64()
			r.take(8) // offset lag
			replica.Future = slices.Equal(r.take(1), []byte{1})
			r.tags()
			f(name, replica)
		}
		r.tags()
	}
}
