package brokerport

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Special timestamps of tiered storage, which brokers.OffsetQuery does not know. Here the
// earliest local offset is the log start offset, and there is no latest tiered offset.
const (
	earliestLocal = -4
	latestTiered  = -5
)

// timeSince maps each special timestamp to the first request version that has it.
var timeSince = map[int64]int16{brokers.LatestOffset: 0, brokers.EarliestOffset: 0, brokers.MaxTimestamp: 7, earliestLocal: 8, latestTiered: 9}

// listOffsets answers ListOffsets (spec/broker.md §7.7).
func (l *Listener) listOffsets(r *wire.Request, req *kmsg.ListOffsetsRequest) {
	if req.Version == 0 {
		l.listOffsetsV0(r, req)
		return
	}
	count := map[kafka.TopicPartition]int{}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			count[kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}]++
		}
	}
	here := map[kafka.TopicPartition]brokers.OffsetAnswer{} // answers that need no log
	var ask []brokers.OffsetQuery
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			q := brokers.OffsetQuery{Partition: kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}, LeaderEpoch: -1, Timestamp: p.Timestamp}
			if req.Version >= 4 {
				q.LeaderEpoch = p.CurrentLeaderEpoch
			}
			none := brokers.OffsetAnswer{Partition: q.Partition, Timestamp: -1, Offset: -1, LeaderEpoch: -1}
			since, special := timeSince[p.Timestamp]
			switch {
			case count[q.Partition] > 1:
				none.Error = kafka.InvalidRequest
			case p.Timestamp < 0 && (!special || req.Version < since):
				none.Error = kafka.UnsupportedVersion
			case p.Timestamp == latestTiered && l.partitionOf(q.Partition) == nil:
				none.Error = kafka.UnknownTopicOrPartition
			case p.Timestamp == latestTiered:
			default:
				if p.Timestamp == earliestLocal {
					q.Timestamp = brokers.EarliestOffset
				}
				ask = append(ask, q)
				continue
			}
			here[q.Partition] = none
		}
	}
	answer := func(answers []brokers.OffsetAnswer) {
		replyLater(r, func() kmsg.Response { return offsetsAnswer(req, here, answers) })
	}
	if len(ask) == 0 {
		answer(nil)
		return
	}
	l.node.ListOffsets(ask, kafka.BrokerID(req.ReplicaID), req.IsolationLevel == 1, answer)
}

func offsetsAnswer(req *kmsg.ListOffsetsRequest, rows map[kafka.TopicPartition]brokers.OffsetAnswer, answers []brokers.OffsetAnswer) kmsg.Response {
	for _, a := range answers {
		rows[a.Partition] = a
	}
	resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
	for _, t := range req.Topics {
		out := kmsg.NewListOffsetsResponseTopic()
		out.Topic = t.Topic
		for _, p := range t.Partitions {
			row := kmsg.NewListOffsetsResponseTopicPartition()
			row.Partition, row.Timestamp, row.Offset, row.LeaderEpoch = p.Partition, -1, -1, -1
			a, ok := rows[kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}]
			switch {
			case !ok:
				row.ErrorCode = int16(kafka.UnknownServerError)
			case a.Error != kafka.NoError:
				row.ErrorCode = int16(offsetsError(req.Version, a.Error))
			default:
				row.Timestamp, row.Offset, row.LeaderEpoch = a.Timestamp, a.Offset, a.LeaderEpoch
			}
			out.Partitions = append(out.Partitions, row)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// offsetsError translates an error code for a request version.
func offsetsError(version int16, code kafka.ErrorCode) kafka.ErrorCode {
	return apierror.ForVersion(code, kmsg.ListOffsets, version)
}

// epochEnds answers OffsetForLeaderEpoch (spec/broker.md §10.3).
func (l *Listener) epochEnds(r *wire.Request, req *kmsg.OffsetForLeaderEpochRequest) {
	replica := brokers.DebugConsumer
	if req.Version >= 3 {
		replica = kafka.BrokerID(req.ReplicaID)
	}
	var ask []brokers.EpochQuery
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			q := brokers.EpochQuery{Partition: kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}, LeaderEpoch: -1, Epoch: p.LeaderEpoch}
			if req.Version >= 2 {
				q.LeaderEpoch = p.CurrentLeaderEpoch
			}
			ask = append(ask, q)
		}
	}
	answer := func(answers []brokers.EpochAnswer) {
		replyLater(r, func() kmsg.Response { return epochEndsAnswer(req, answers) })
	}
	if len(ask) == 0 {
		answer(nil)
		return
	}
	l.node.EpochEnds(ask, replica, answer)
}

func epochEndsAnswer(req *kmsg.OffsetForLeaderEpochRequest, answers []brokers.EpochAnswer) kmsg.Response {
	rows := make(map[kafka.TopicPartition]brokers.EpochAnswer, len(answers))
	for _, a := range answers {
		rows[a.Partition] = a
	}
	resp := req.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
	for _, t := range req.Topics {
		out := kmsg.NewOffsetForLeaderEpochResponseTopic()
		out.Topic = t.Topic
		for _, p := range t.Partitions {
			row := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
			row.Partition, row.LeaderEpoch, row.EndOffset = p.Partition, -1, -1
			a, ok := rows[kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}]
			switch {
			case !ok:
				row.ErrorCode = int16(kafka.UnknownServerError)
			case a.Error != kafka.NoError:
				row.ErrorCode = int16(a.Error)
			default:
				row.LeaderEpoch, row.EndOffset = a.Epoch, a.EndOffset
			}
			out.Partitions = append(out.Partitions, row)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}
