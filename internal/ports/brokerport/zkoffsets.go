package brokerport

import (
	"cmp"
	"context"
	"strings"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// groupRequest passes a request to the group coordinator. Version 0 of OffsetCommit
// and OffsetFetch has none: any broker serves it from /consumers in ZooKeeper.
func (l *Listener) groupRequest(ctx context.Context, r *wire.Request) error {
	if r.Version == 0 && l.store != nil {
		switch r.Kafka.(type) {
		case *kmsg.OffsetCommitRequest:
			return slow((*Listener).commitToZooKeeper)(l, ctx, r)
		case *kmsg.OffsetFetchRequest:
			return slow((*Listener).fetchFromZooKeeper)(l, ctx, r)
		}
	}
	return l.coordinate(ctx, r)
}

func (l *Listener) commitToZooKeeper(ctx context.Context, req *kmsg.OffsetCommitRequest) (kmsg.Response, error) {
	resp := req.ResponseKind().(*kmsg.OffsetCommitResponse)
	for _, t := range req.Topics {
		out := kmsg.OffsetCommitResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			code := apierror.OffsetMetadataTooLarge
			if p.Metadata == nil || len(utf16.Encode([]rune(*p.Metadata))) <= l.node.Options().Groups.MaxOffsetMetadata {
				code = l.atOffsetZnode(req.Group, tp, func(path string) error {
					return l.withZooKeeper(ctx, func() error { return l.writeOffset(ctx, path, p.Offset) })
				})
			}
			out.Partitions = append(out.Partitions, kmsg.OffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: int16(code)})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp, nil
}

func (l *Listener) fetchFromZooKeeper(ctx context.Context, req *kmsg.OffsetFetchRequest) (kmsg.Response, error) {
	resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
	for _, t := range req.Topics {
		out := kmsg.OffsetFetchResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			row := kmsg.OffsetFetchResponseTopicPartition{Partition: p, Metadata: new("")}
			found := false
			code := l.atOffsetZnode(req.Group, kafka.TopicPartition{Topic: t.Topic, Partition: p}, func(path string) error {
				return l.awaitZooKeeper(func(ctx context.Context) (err error) {
					row.Offset, found, err = l.readOffset(ctx, path)
					return err
				})
			})
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			if !found {
				row.Offset, row.ErrorCode = -1, int16(cmp.Or(code, kafka.UnknownTopicOrPartition))
			}
			out.Partitions = append(out.Partitions, row)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp, nil
}

// atOffsetZnode calls f with the path of a group's offset, and returns the row's error code.
func (p *Port) atOffsetZnode(group string, tp kafka.TopicPartition, f func(path string) error) kafka.ErrorCode {
	if p.partitionOf(tp) == nil {
		return kafka.UnknownTopicOrPartition
	}
	// A slash would create extra znodes and could reach into another group's.
	if group == "" || strings.Contains(group, "/") {
		return apierror.InvalidGroupID
	}
	if err := f(zkpaths.ConsumerOffsetPath(group, tp)); err != nil {
		p.log.WithField("group", group).WithError(err).Debug("offset in ZooKeeper")
		return kafka.UnknownServerError
	}
	return kafka.NoError
}

func (p *Port) readOffset(ctx context.Context, path string) (offset int64, found bool, err error) {
	nodes, err := p.store.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetData, Path: path}})
	if err != nil || nodes[0].Code == zkpaths.NoNode {
		return 0, false, err
	}
	if err := nodes[0].Error(path); err != nil {
		return 0, false, err
	}
	offset, err = zkpaths.DecodeConsumerOffset(path, nodes[0].Data)
	return offset, err == nil, err
}

// writeOffset sets the znode, which the first commit creates with its parents.
func (p *Port) writeOffset(ctx context.Context, path string, offset int64) error {
	set := zkpaths.Write{Op: zkpaths.Set, Path: path, Data: zkpaths.EncodeConsumerOffset(offset), Version: zkpaths.AnyVersion}
	out, err := p.store.Write(ctx, zkpaths.Unfenced, []zkpaths.Write{set})
	if err == nil && out[0].Code == zkpaths.NoNode {
		var writes []zkpaths.Write
		for i := 1; i < len(path); i++ {
			if path[i] == '/' {
				writes = append(writes, zkpaths.Write{Op: zkpaths.Create, Path: path[:i]})
			}
		}
		out, err = p.store.Write(ctx, zkpaths.Unfenced, append(writes, zkpaths.Write{Op: zkpaths.Create, Path: path, Data: set.Data}))
		if err == nil && out[len(writes)].Code == zkpaths.NodeExists { // another broker was first
			out, err = p.store.Write(ctx, zkpaths.Unfenced, []zkpaths.Write{set})
		}
	}
	if err != nil {
		return err
	}
	return out[len(out)-1].Error(path)
}
