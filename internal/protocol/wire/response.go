package wire

import (
	"fmt"
	"slices"
	"sort"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// AppendResponse appends the body of an answer to a control request. Rows are
// the partitions of resp.Request that resp.Errors names, in the request's
// order; UpdateMetadata has none. LeaderAndIsr v5 and later group them by topic
// id, all topics without one in a single entry (spec/control-plane.md §1.3).
func AppendResponse(dst []byte, resp *control.Response, version int16) []byte {
	flexible := version >= flexibleFrom(resp.Kind)
	dst = appendInt16(dst, int16(resp.Error))
	switch resp.Kind {
	case control.LeaderAndISRKey:
		rows := answered(resp)
		if version >= 5 {
			dst = appendRowsByID(dst, rows)
		} else {
			dst = appendRows(dst, rows, flexible)
		}
	case control.StopReplicaKey:
		dst = appendRows(dst, answered(resp), flexible)
	}
	return endStruct(dst, flexible)
}

// row is the result for one requested partition.
type row struct {
	kafka.TopicPartition
	id   kafka.TopicID
	code kafka.ErrorCode
}

func answered(resp *control.Response) []row {
	if len(resp.Errors) == 0 {
		return nil
	}
	rows := make([]row, 0, len(resp.Errors))
	add := func(tp kafka.TopicPartition, id kafka.TopicID) {
		if code, ok := resp.Errors[tp]; ok {
			rows = append(rows, row{tp, id, code})
		}
	}
	switch r := resp.Request.(type) {
	case *control.LeaderAndISRRequest:
		for _, p := range r.Partitions {
			add(p.TopicPartition, p.TopicID)
		}
	case *control.StopReplicaRequest:
		for _, p := range r.Partitions {
			add(p.TopicPartition, kafka.TopicID{})
		}
	}
	return rows
}

func appendRows(dst []byte, rows []row, flexible bool) []byte {
	dst = appendLen(dst, len(rows), flexible)
	for _, r := range rows {
		dst = appendString(dst, r.Topic, flexible)
		dst = appendInt32(dst, r.Partition)
		dst = appendInt16(dst, int16(r.code))
		dst = endStruct(dst, flexible)
	}
	return dst
}

func appendRowsByID(dst []byte, rows []row) []byte {
	groups := map[kafka.TopicID][]row{}
	var order []kafka.TopicID
	for _, r := range rows {
		if _, ok := groups[r.id]; !ok {
			order = append(order, r.id)
		}
		groups[r.id] = append(groups[r.id], r)
	}
	dst = appendLen(dst, len(order), true)
	for _, id := range order {
		dst = append(dst, id[:]...)
		dst = appendLen(dst, len(groups[id]), true)
		for _, r := range groups[id] {
			dst = appendInt32(dst, r.Partition)
			dst = appendInt16(dst, int16(r.code))
			dst = append(dst, 0)
		}
		dst = append(dst, 0)
	}
	return dst
}

// DecodeResponse decodes the response to asked, which must have passed through Sendable.
// It drops rows for partitions that were not requested, and ambiguous ones: from v5 on
// LeaderAndIsr names topics only by id, so topics without an id are indistinguishable.
func DecodeResponse(asked control.Request, version int16, body []byte) (*control.Response, error) {
	rs := rows{errs: make(map[kafka.TopicPartition]kafka.ErrorCode, partitionCount(asked))}
	return decodeResponse(asked, version, body, &rs)
}

// DecodeFailures is like DecodeResponse, but omits rows without an error, because a map
// of 100 000 of them costs more than the request. If the number of rows differs from the
// number of requested partitions, it omits none and full is true.
func DecodeFailures(asked control.Request, version int16, body []byte) (resp *control.Response, full bool, err error) {
	rs := rows{errs: map[kafka.TopicPartition]kafka.ErrorCode{}, failuresOnly: true}
	resp, err = decodeResponse(asked, version, body, &rs)
	if err == nil && rs.n != partitionCount(asked) {
		resp, err = DecodeResponse(asked, version, body)
		return resp, true, err
	}
	return resp, false, err
}

// rows collects an answer's rows.
type rows struct {
	errs         map[kafka.TopicPartition]kafka.ErrorCode
	failuresOnly bool
	n            int // rows, those left out included
}

// skips counts a row that is left out, which spares the costly lookup, and reports whether this is one.
func (s *rows) skips(code kafka.ErrorCode) bool {
	skip := s.failuresOnly && code == kafka.NoError
	if skip {
		s.n++
	}
	return skip
}

// add records the row of partition n of a topic's run.
func (s *rows) add(r run, key func(int) kafka.TopicPartition, n int32, code kafka.ErrorCode) {
	if s.skips(code) {
		return
	}
	if tp, ok := r.find(key, n); ok {
		s.n++
		s.errs[tp] = code
	}
}

// partitionCount returns how many rows the response to a request should have.
func partitionCount(r control.Request) int {
	switch r := r.(type) {
	case *control.LeaderAndISRRequest:
		return len(r.Partitions)
	case *control.StopReplicaRequest:
		return len(r.Partitions)
	}
	return 0
}

func decodeResponse(asked control.Request, version int16, body []byte, rs *rows) (*control.Response, error) {
	kind := asked.Kind()
	r := &reader{b: body, flexible: version >= flexibleFrom(kind)}
	resp := &control.Response{Kind: kind, Request: asked, Error: kafka.ErrorCode(r.int16())}
	switch q := asked.(type) {
	case *control.LeaderAndISRRequest:
		if version >= 5 {
			decodeRowsByID(r, q, rs)
		} else {
			decodeRows(r, len(q.Partitions), func(i int) kafka.TopicPartition { return q.Partitions[i].TopicPartition }, rs)
		}
		resp.Errors = rs.errs
	case *control.StopReplicaRequest:
		decodeRows(r, len(q.Partitions), func(i int) kafka.TopicPartition { return q.Partitions[i].TopicPartition }, rs)
		resp.Errors = rs.errs
	}
	r.tags()
	if err := r.done(); err != nil {
		return nil, fmt.Errorf("the answer to %s v%d cannot be read: %w", kind, version, err)
	}
	return resp, nil
}

// run is the range of one topic's partitions in a sorted list. It saves a map lookup per row.
type run struct{ start, end int }

// find returns the partition with number n, if the run contains it.
func (r run) find(key func(int) kafka.TopicPartition, n int32) (kafka.TopicPartition, bool) {
	if r.start == r.end {
		return kafka.TopicPartition{}, false
	}
	// Most often the numbers have no gaps.
	guess := r.start + int(n) - int(key(r.start).Partition)
	if guess >= r.start && guess < r.end {
		if tp := key(guess); tp.Partition == n {
			return tp, true
		}
	}
	i := r.start + sort.Search(r.end-r.start, func(i int) bool { return key(r.start+i).Partition >= n })
	if i == r.end {
		return kafka.TopicPartition{}, false
	}
	tp := key(i)
	return tp, tp.Partition == n
}

// decodeRows reads rows that name their topics.
func decodeRows(r *reader, asked int, key func(int) kafka.TopicPartition, rs *rows) {
	runs := map[string]run{}
	for i := 0; i < asked; {
		topic, start := key(i).Topic, i
		for i++; i < asked && key(i).Topic == topic; i++ {
		}
		runs[topic] = run{start, i}
	}
	for range r.array(8) {
		topic, ok := runs[string(r.take(r.length(true)))]
		n, code := r.int32(), kafka.ErrorCode(r.int16())
		r.tags()
		if r.err != nil {
			return
		}
		if ok {
			rs.add(topic, key, n, code)
		}
	}
}

// decodeRowsByID reads rows of LeaderAndIsr v5 and later.
func decodeRowsByID(r *reader, asked *control.LeaderAndISRRequest, rs *rows) {
	key := func(i int) kafka.TopicPartition { return asked.Partitions[i].TopicPartition }
	var runs map[kafka.TopicID]run         // made for the first row that must be looked up
	var idless map[int32][]kafka.ErrorCode // by partition number
	for range r.array(18) {
		id := r.topicID()
		for range r.array(7) {
			n, code := r.int32(), kafka.ErrorCode(r.int16())
			r.tags()
			if !id.IsZero() && rs.skips(code) {
				continue
			}
			if runs == nil {
				runs = runsByID(asked.Partitions)
			}
			if topic, ok := runs[id]; ok {
				rs.add(topic, key, n, code)
			} else if id.IsZero() {
				if idless == nil {
					idless = map[int32][]kafka.ErrorCode{}
				}
				idless[n] = append(idless[n], code)
			}
		}
		r.tags()
		if r.err != nil {
			return
		}
	}
	if len(idless) > 0 {
		matchWithoutID(asked, idless, rs)
	}
}

func runsByID(ps []*control.PartitionState) map[kafka.TopicID]run {
	runs := make(map[kafka.TopicID]run)
	for i := 0; i < len(ps); {
		end := topicEnd(ps, i)
		if id := ps[i].TopicID; !id.IsZero() {
			runs[id] = run{i, end}
		}
		i = end
	}
	return runs
}

// matchWithoutID assigns rows without a topic id to partitions without one, where that is
// unambiguous: a partition number has as many rows as partitions, all with the same code.
func matchWithoutID(asked *control.LeaderAndISRRequest, codes map[int32][]kafka.ErrorCode, rs *rows) {
	candidates := map[int32]int{}
	for _, p := range asked.Partitions {
		if p.TopicID.IsZero() {
			candidates[p.Partition]++
		}
	}
	for _, p := range asked.Partitions {
		same := codes[p.Partition]
		if !p.TopicID.IsZero() || len(same) == 0 || len(same) != candidates[p.Partition] {
			continue
		}
		if !slices.ContainsFunc(same, func(c kafka.ErrorCode) bool { return c != same[0] }) {
			rs.n++
			if !rs.failuresOnly || same[0] != kafka.NoError {
				rs.errs[p.TopicPartition] = same[0]
			}
		}
	}
}
