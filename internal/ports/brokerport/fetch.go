package brokerport

import (
	"bytes"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/admin/access"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/ports/requestfault"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/rules/quota/throttling"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// fetchedRow is one partition of a Fetch with its result.
type fetchedRow struct {
	row    *cachedRow
	topic  string // "" if the id is unknown
	result brokers.FetchResult
}

// fetch is the leader's side of Fetch (spec/broker.md §8.6, §7.7).
func (l *Listener) fetch(ctx context.Context, r *wire.Request) error {
	mark := l.faults.Mark()
	if l.mayBeHit(r) {
		l.noteReadsBeforeFaults(r)
	}
	faults, err := l.meetFaults(ctx, r)
	if err == nil {
		l.fetchWithFaults(ctx, r, r.Kafka.(*kmsg.FetchRequest), faults, mark)
	}
	return err
}

// fetchWithFaults is fetch with the errors that faults ask for. Those set after mark act on its answer.
func (l *Listener) fetchWithFaults(ctx context.Context, r *wire.Request, req *kmsg.FetchRequest, faults requestfault.Outcome, mark requestfault.Mark) {
	fc := fetchContext{err: faults.Whole}
	if !requestfault.IsSessionError(fc.err) {
		rows, forgotten := fetchRows(req)
		fc = l.sessions.open(req, rows, forgotten)
	}
	if fc.err != kafka.NoError {
		refuseFetch(r, fc.err)
		return
	}
	ask := &brokers.FetchRequest{Replica: kafka.BrokerID(req.ReplicaID), ReplicaEpoch: kafka.NoBrokerEpoch,
		MaxWait: time.Duration(max(req.MaxWaitMillis, 0)) * time.Millisecond, Committed: req.IsolationLevel == 1, FromFollower: req.Version >= 11, Loan: r.Loan}
	if req.Version >= 15 {
		ask.Replica, ask.ReplicaEpoch = kafka.BrokerID(req.ReplicaState.ID), req.ReplicaState.Epoch
	}
	if ask.Replica == brokers.DebugConsumer { // Kafka shows it the log end only in ListOffsets
		ask.Replica = brokers.Consumer
	}
	if l.byRack && ask.Replica < 0 {
		ask.Rack, ask.Listener = req.Rack, l.name
	}
	ask.MaxBytes = r.Bill.FetchBytes(min(int(max(req.MaxBytes, 0)), l.fetchMaxBytes))
	ask.MinBytes = min(int(req.MinBytes), ask.MaxBytes)
	all := l.resolve(req.Version, fc.rows, ask, access.NewFetcher(l.authorizer, r), faults)
	l.noteReads(r, all)
	if faults.Fails() {
		ask.MaxWait = 0 // Kafka answers at once if a partition has an error
	}
	answer := func(results []brokers.FetchResult, late requestfault.Outcome) {
		if requestfault.IsSessionError(late.Whole) {
			refuseFetch(r, late.Whole)
			return
		}
		r.Reply(&fetchResponse{build: func(resp *fetchResponse) { l.fetchAnswer(resp, r.Bill, req, ask, fc, all, results, late) }})
	}
	if len(ask.Rows) == 0 {
		answer(nil, requestfault.Outcome{})
		return
	}
	l.node.Fetch(ask, func(results []brokers.FetchResult) {
		if l.faults.Mark() == mark || faults.Lose || faults.Fails() {
			answer(results, requestfault.Outcome{})
			return
		}
		l.meetLateFaults(ctx, r, all, mark, func(late requestfault.Outcome) { answer(results, late) })
	})
}

// refuseFetch answers with an error of the session.
func refuseFetch(r *wire.Request, code kafka.ErrorCode) {
	r.Reply(&fetchResponse{err: code, build: func(resp *fetchResponse) { chargeFetch(r.Bill, resp, fetchContext{err: code}, nil) }})
}

// fetchRows returns the partitions of a request. Of duplicates, the last one counts.
func fetchRows(req *kmsg.FetchRequest) (rows []*cachedRow, forgotten []rowKey) {
	n := 0
	for i := range req.Topics {
		n += len(req.Topics[i].Partitions)
	}
	room := make([]cachedRow, 0, n)
	at := make(map[rowKey]*cachedRow, n)
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			p := &t.Partitions[j]
			key := keyOf(req.Version, t.Topic, t.TopicID, p.Partition)
			row := cachedRow{rowKey: key, high: noOffset, logStart: noOffset, ask: brokers.FetchRow{TopicID: key.id, Offset: p.FetchOffset,
				LogStartOffset: -1, LeaderEpoch: -1, LastFetchedEpoch: -1, MaxBytes: int(max(p.PartitionMaxBytes, 0))}}
			if req.Version >= 5 {
				row.ask.LogStartOffset = p.LogStartOffset
			}
			if req.Version >= 9 {
				row.ask.LeaderEpoch = p.CurrentLeaderEpoch
			}
			if req.Version >= 12 {
				row.ask.LastFetchedEpoch = p.LastFetchedEpoch
			}
			if have := at[key]; have != nil {
				have.ask = row.ask
				continue
			}
			room = append(room, row)
			at[key] = &room[len(room)-1]
			rows = append(rows, at[key])
		}
	}
	for i := range req.ForgottenTopics {
		t := &req.ForgottenTopics[i]
		for _, p := range t.Partitions {
			forgotten = append(forgotten, keyOf(req.Version, t.Topic, t.TopicID, p))
		}
	}
	return rows, forgotten
}

func keyOf(version int16, topic string, id kafka.TopicID, partition int32) rowKey {
	if version >= 13 {
		return rowKey{id: id, partition: partition}
	}
	return rowKey{topic: topic, partition: partition}
}

// resolve adds the partitions that are authorized and have a name to ask, and sets an error on the others.
// All other checks are the Node's, so that they hold for followers in its process too.
func (l *Listener) resolve(version int16, rows []*cachedRow, ask *brokers.FetchRequest, fetcher *access.Fetcher, faults requestfault.Outcome) []fetchedRow {
	all := make([]fetchedRow, 0, len(rows))
	ask.Rows = make([]brokers.FetchRow, 0, len(rows))
	cache := l.node.Metadata()
	var t *brokers.TopicMetadata // rows of one topic are adjacent
	for _, row := range rows {
		if version >= 13 && (t == nil || t.ID != row.id) {
			t = cache.TopicByID(row.id)
		}
		a := fetchedRow{row: row, topic: row.topic}
		if t != nil {
			a.topic = t.Name
		}
		switch {
		case !fetcher.Allows(a.topic):
			a.result = refusedRow(kafka.TopicAuthorizationFailed)
		case faults.ErrorOf(a.part()) != kafka.NoError:
			a.result = refusedRow(faults.ErrorOf(a.part()))
		case t == nil && version >= 13:
			a.result = refusedRow(kafka.UnknownTopicID)
		default:
			q := row.ask
			q.Partition = kafka.TopicPartition{Topic: a.topic, Partition: row.partition}
			ask.Rows = append(ask.Rows, q)
		}
		all = append(all, a)
	}
	return all
}

func refusedRow(code kafka.ErrorCode) brokers.FetchResult {
	return brokers.FetchResult{Error: code, HighWatermark: -1, LastStableOffset: -1, LogStartOffset: -1}
}

// fetchAnswer puts the Node's results into the rows and omits those that the session has already
// sent. It runs on the connection's goroutine.
func (l *Listener) fetchAnswer(resp *fetchResponse, bill *throttling.Bill, req *kmsg.FetchRequest, ask *brokers.FetchRequest, fc fetchContext, all []fetchedRow, results []brokers.FetchResult, late requestfault.Outcome) {
	next := 0
	for i := range all {
		a := &all[i]
		if a.result.Error != kafka.NoError {
			continue
		}
		if next >= len(results) || results[next].Partition.Topic != a.topic || results[next].Partition.Partition != a.row.partition {
			a.result = refusedRow(kafka.UnknownServerError)
			continue
		}
		a.result = results[next]
		next++
		if code := late.ErrorOf(a.part()); code != kafka.NoError {
			a.result = refusedRow(code)
		}
		a.result.Error = apierror.ForVersion(a.result.Error, kmsg.Fetch, req.Version)
		if a.result.Error == kafka.NoError && req.Version < 10 && l.node.TopicConfig(a.topic).Compression == commitlog.Zstd {
			a.result = refusedRow(kafka.UnsupportedCompressionType)
		}
		if a.result.Error != kafka.NoError {
			a.result.HighWatermark, a.result.LastStableOffset, a.result.LogStartOffset, a.result.Records = -1, -1, -1, nil
		}
	}
	follower := ask.Replica >= 0
	resp.committed = ask.Committed && !follower
	if chargeFetch(bill, resp, fc, all) {
		all, fc.begin = nil, false
	}
	switch {
	case fc.session != nil:
		var ok bool
		resp.session = fc.session.id
		if all, ok = fc.session.settle(fc.epoch, all); !ok {
			resp.err, all = apierror.InvalidFetchSessionEpoch, nil
		}
	case fc.begin:
		for i := range all {
			all[i].note(all[i].row)
		}
		resp.session = l.sessions.register(follower, req.Version >= 13, fc.rows)
	}
	resp.rows = all
	if resp.version < 4 {
		for i := range resp.rows {
			l.downconvert(&resp.rows[i], resp.version)
		}
	}
	l.hint(resp, follower)
}

// downconvert converts a row's records for Fetch versions below 4. The first batch is sent whole
// even if it exceeds the client's limit. Kafka truncates it, and the client gives up.
func (l *Listener) downconvert(a *fetchedRow, version int16) {
	if len(a.result.Records) == 0 {
		return
	}
	if l.node.TopicConfig(a.topic).NoDownconversion {
		a.result = refusedRow(kafka.UnsupportedVersion)
		return
	}
	records := bytes.Join(a.result.Records, nil)
	room := 0
	for b, err := range commitlog.Batches(records) {
		if err == nil && b.Compression() != commitlog.Uncompressed {
			room = 2 * commitlog.DefaultMaxDecompressed // decompressed in both formats
		}
	}
	var set []byte
	err := l.unpacking.hold(room, func() (err error) {
		set, err = commitlog.Downconvert(records, int8(version/2), a.row.ask.Offset)
		return err
	})
	if err != nil {
		a.result = refusedRow(commitlog.Code(err))
		return
	}
	a.result.Records = [][]byte{set}
}

// hint adds the current leader to the rows that another broker leads.
func (l *Listener) hint(resp *fetchResponse, follower bool) {
	if resp.version < 12 || follower {
		return
	}
	hints := leaderHints{l: l}
	for _, a := range resp.rows {
		if code := a.result.Error; code != kafka.NotLeaderOrFollower && code != kafka.FencedLeaderEpoch {
			continue
		}
		if resp.leaders == nil {
			resp.leaders = map[*cachedRow]leaderHint{}
		}
		id, epoch := hints.of(kafka.TopicPartition{Topic: a.topic, Partition: a.row.partition})
		resp.leaders[a.row] = leaderHint{id, epoch}
	}
	if resp.version >= 16 {
		resp.brokers = hints.brokers
	}
}

type leaderHint struct{ id, epoch int32 }
