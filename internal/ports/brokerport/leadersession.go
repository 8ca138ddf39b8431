package brokerport

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// This is the follower's side of a fetch session (KIP-227). The leader remembers a fetcher's
// partitions, so that requests and responses carry only changes.

// fetcherKey identifies a fetcher by its leader and its number for that leader.
type fetcherKey struct {
	leader kafka.BrokerID
	index  int
}

// leaderSession is one fetcher's session. It belongs to the goroutine that took it from Leaders.sessions.
type leaderSession struct {
	id    int32 // noSession if the leader created none
	epoch int32 // of the next request; fullFetch replaces the session
	byID  bool  // topics are named by id
	rows  map[kafka.TopicPartition]*sentRow
	round int // counts requests
	topic map[kafka.TopicID]string
}

// sentRow is what the leader knows of a partition.
type sentRow struct {
	brokers.FetchRow
	round int // the last one that included it
}

// reset makes the next request a full fetch.
func (s *leaderSession) reset() { s.epoch = fullFetch }

// fill adds what the leader does not know yet to req and records it as sent. Below version 7 it adds everything.
func (s *leaderSession) fill(req *kmsg.FetchRequest, r *brokers.FetchRequest) {
	if byID := req.Version >= 13; s.rows == nil || s.byID != byID || req.Version < 7 {
		s.byID = byID
		s.reset()
	}
	if s.epoch == fullFetch {
		s.rows, s.topic = make(map[kafka.TopicPartition]*sentRow, len(r.Rows)), map[kafka.TopicID]string{}
	}
	req.SessionID, req.SessionEpoch = s.id, s.epoch
	req.Topics, req.ForgottenTopics = nil, nil
	s.round++
	for i := range r.Rows {
		row := &r.Rows[i]
		sent := s.rows[row.Partition]
		if sent != nil && s.byID && sent.TopicID != row.TopicID {
			s.removeRow(req, &sent.FetchRow) // another topic of the same name
			sent = nil
		}
		if sent == nil {
			sent = &sentRow{}
			s.rows[row.Partition] = sent
			s.topic[row.TopicID] = row.Partition.Topic
		} else if sent.round = s.round; sent.sameRequest(row) {
			continue
		}
		sent.FetchRow, sent.round = *row, s.round
		addFetchRow(req, row)
	}
	if len(s.rows) == len(r.Rows) {
		return
	}
	clear(s.topic)
	for tp, sent := range s.rows {
		if sent.round != s.round {
			s.removeRow(req, &sent.FetchRow)
			delete(s.rows, tp)
			continue
		}
		s.topic[sent.TopicID] = tp.Topic
	}
}

// sameRequest reports whether two rows mean the same to a leader.
func (sent *sentRow) sameRequest(row *brokers.FetchRow) bool {
	return sent.Offset == row.Offset && sent.LogStartOffset == row.LogStartOffset && sent.LeaderEpoch == row.LeaderEpoch &&
		sent.LastFetchedEpoch == row.LastFetchedEpoch && sent.MaxBytes == row.MaxBytes
}

// removeRow removes a partition from the session. Fetching it in the same request would have no effect.
func (s *leaderSession) removeRow(req *kmsg.FetchRequest, row *brokers.FetchRow) {
	if n := len(req.ForgottenTopics); n == 0 || req.ForgottenTopics[n-1].Topic != row.Partition.Topic || req.ForgottenTopics[n-1].TopicID != row.TopicID {
		t := kmsg.NewFetchRequestForgottenTopic()
		t.Topic, t.TopicID = row.Partition.Topic, row.TopicID
		req.ForgottenTopics = append(req.ForgottenTopics, t)
	}
	t := &req.ForgottenTopics[len(req.ForgottenTopics)-1]
	t.Partitions = append(t.Partitions, row.Partition.Partition)
}

func addFetchRow(req *kmsg.FetchRequest, row *brokers.FetchRow) {
	if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != row.Partition.Topic || req.Topics[n-1].TopicID != row.TopicID {
		t := kmsg.NewFetchRequestTopic()
		t.Topic, t.TopicID = row.Partition.Topic, row.TopicID
		req.Topics = append(req.Topics, t)
	}
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.LogStartOffset = row.Partition.Partition, row.Offset, row.LogStartOffset
	p.CurrentLeaderEpoch, p.LastFetchedEpoch, p.PartitionMaxBytes = row.LeaderEpoch, row.LastFetchedEpoch, int32(row.MaxBytes)
	t := &req.Topics[len(req.Topics)-1]
	t.Partitions = append(t.Partitions, p)
}

// handleResponse updates the session. again reports that it has ended and a full fetch should follow.
func (s *leaderSession) handleResponse(resp *kmsg.FetchResponse) (again bool, err error) {
	code, full := kafka.ErrorCode(resp.ErrorCode), s.epoch == fullFetch
	switch {
	case code != kafka.NoError:
		s.reset()
		if code == apierror.FetchSessionIDNotFound {
			s.id = noSession // there is no session to close
		}
		ours := code == apierror.FetchSessionIDNotFound || code == apierror.InvalidFetchSessionEpoch || code == apierror.FetchSessionTopicIDError
		return ours && !full, fmt.Errorf("refused the fetch: %w", code)
	case resp.Version < 7:
	case full:
		if s.id = resp.SessionID; s.id != noSession {
			s.epoch = 1
		}
	case resp.SessionID != s.id: // the leader closed it with this response
		s.id = noSession
		s.reset()
	default:
		s.epoch = nextEpoch(s.epoch)
	}
	return false, nil
}

// results returns the results of the partitions that were requested.
func (s *leaderSession) results(resp *kmsg.FetchResponse) []brokers.FetchResult {
	n := 0
	for i := range resp.Topics {
		n += len(resp.Topics[i].Partitions)
	}
	results := make([]brokers.FetchResult, 0, n)
	for i := range resp.Topics {
		t := &resp.Topics[i]
		topic := t.Topic
		if resp.Version >= 13 {
			topic = s.topic[t.TopicID]
		}
		for j := range t.Partitions {
			p := &t.Partitions[j]
			tp := kafka.TopicPartition{Topic: topic, Partition: p.Partition}
			if s.rows[tp] == nil {
				continue
			}
			res := brokers.FetchResult{Partition: tp, Error: kafka.ErrorCode(p.ErrorCode), HighWatermark: p.HighWatermark,
				LastStableOffset: p.LastStableOffset, LogStartOffset: p.LogStartOffset}
			if resp.Version >= 12 && p.DivergingEpoch.Epoch >= 0 {
				res.Diverging, res.DivergingEpoch, res.DivergingEnd = true, p.DivergingEpoch.Epoch, p.DivergingEpoch.EndOffset
			}
			if len(p.RecordBatches) > 0 {
				res.Records = [][]byte{p.RecordBatches}
			}
			results = append(results, res)
		}
	}
	return results
}
