package zkstore

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkwire"
)

// The library encodes and decodes each field of a multi by reflection, which costs a fifth of
// a controller's time when it writes many states. So it gets the operations already encoded, as
// the data of a single one with the path multiMark, and the link unwraps them. In the other
// direction the link wraps the results of a multi that succeeded as the path of one created node.
// The server sees ordinary multis, and the library still decodes every refusal.
var multiMark = rand.Text()

// answer is the result of one operation of a multi.
type answer struct {
	err     error
	version int32  // after a setData
	zxid    int64  // of a setData
	path    []byte // of a created node
}

// multi sends one transaction. To keep multis in order, each holds s.multis until its
// frame is written. sent is called at that point, or when the multi is abandoned.
func (s *Session) multi(ctx context.Context, fence int32, ops []*op, sent func()) ([]answer, error) {
	if sent != nil {
		defer sent()
	}
	body := s.encodeMulti(fence, ops)
	if err := s.reserve(ctx, len(body)+wrapping); err != nil {
		return nil, err
	}
	select {
	case s.multis <- struct{}{}:
	case <-s.over:
		return nil, zkpaths.ErrSessionExpired
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	// This wait comes last, because the connection may be lost during any other.
	if _, err := s.enter(ctx); err != nil {
		<-s.multis
		return nil, err
	}
	for len(s.link.sent) > 0 {
		<-s.link.sent
	}
	returned := make(chan struct{})
	go func() {
		select {
		case <-s.link.sent:
		case <-returned:
		case <-s.over:
		}
		<-s.multis
		if sent != nil {
			sent()
		}
	}()
	return runRequest(ctx, s, s.leave, func() ([]answer, error) {
		defer close(returned)
		results, err := s.conn.Multi(&zk.SetDataRequest{Path: multiMark, Data: body})
		if err == nil && len(results) == 1 {
			return decodeAnswers([]byte(results[0].String), len(ops)+1)
		}
		answers := make([]answer, len(results))
		for i, r := range results {
			answers[i].err = r.Error
		}
		return answers, err
	})
}

// encodeMulti returns the body of a multi: a check of the controller epoch unless Unfenced, then ops.
func (s *Session) encodeMulti(fence int32, ops []*op) []byte {
	size := s.fenceSize()
	for _, o := range ops {
		size += o.size
	}
	b := make([]byte, 0, size)
	if fence != zkpaths.Unfenced {
		b = (&zkwire.Op{Type: zkwire.OpCheck, Path: s.serverPath(controllerEpoch), Version: fence}).Append(b)
	}
	for _, o := range ops {
		req := zkwire.Op{Type: zkwire.OpCreate, Path: s.serverPath(o.w.Path), Data: o.w.Data, Version: o.w.Version}
		switch o.w.Op {
		case zkpaths.Set:
			req.Type = zkwire.OpSetData
		case zkpaths.Delete:
			req.Type = zkwire.OpDelete
		case zkpaths.Check:
			req.Type = zkwire.OpCheck
		case zkpaths.CreateEphemeral:
			req.Flags = zk.FlagEphemeral
		case zkpaths.CreateSequential:
			req.Flags = zk.FlagSequence
		}
		if req.Type == zkwire.OpCreate {
			var room [2]zkwire.ACL
			req.ACL = room[:0]
			for _, a := range s.aclFor(o.w.Path) {
				req.ACL = append(req.ACL, zkwire.ACL(a))
			}
		}
		b = req.Append(b)
	}
	return zkwire.AppendMultiEnd(b)
}

// decodeAnswers decodes the results of a multi that succeeded. An error leaves its outcome unknown.
func decodeAnswers(body []byte, about int) ([]answer, error) {
	answers := make([]answer, 0, about)
	d := zkwire.NewDecoder(body)
	for {
		typ, done, _ := d.Int32(), d.Bool(), d.Int32()
		if d.Err() != nil {
			return nil, fmt.Errorf("results of a multi: %w", d.Err())
		}
		if done {
			return answers, nil
		}
		var a answer
		switch typ {
		case zkwire.OpCreate:
			a.path = d.Buffer()
		case zkwire.OpSetData:
			var st zkwire.Stat
			st.Decode(d)
			a.version, a.zxid = st.Version, st.Mzxid
		case zkwire.OpDelete, zkwire.OpCheck:
		default:
			return nil, fmt.Errorf("results of a multi: one has the type %d", typ)
		}
		answers = append(answers, a)
	}
}

// wrapping is how many bytes the library puts around the body of a multi.
var wrapping = wrappedAt + wrappedTail

var wrappedAt = 4 + frameHeader + multiHeader + 4 + len(multiMark) + 4

const wrappedTail = 4 + multiHeader // the version, and the end of the library's multi

// unwrapMulti turns the library's frame with a multiMark into the multi that it carries, in place.
func unwrapMulti(frame []byte) (multi []byte, ok bool) {
	if len(frame) < wrapping || !bytes.HasSuffix(frame[:wrappedAt-4], []byte(multiMark)) {
		return frame, false
	}
	multi = frame[wrappedAt-4-frameHeader : len(frame)-wrappedTail]
	copy(multi[4:], frame[4:4+frameHeader])
	binary.BigEndian.PutUint32(multi, uint32(len(multi)-4))
	return multi, true
}

// wrapResults appends the reply to a multi to dst, as the library is to see it. ok is false if
// the multi was refused: then all its results are errors, or it has none.
func wrapResults(dst, frame []byte) (wrapped []byte, ok bool) {
	const resultsAt = 4 + 16 // after the frame's length and the reply header
	if len(frame) < resultsAt+multiHeader || int32(binary.BigEndian.Uint32(frame[resultsAt:])) == zkwire.OpError {
		return dst, false
	}
	b, mark := zkwire.BeginFrame(dst)
	b = append(b, frame[4:resultsAt]...)
	b = zkwire.AppendMultiHeader(b, zkwire.OpCreate, false, zkwire.OK)
	b = zkwire.AppendBuffer(b, frame[resultsAt:])
	return zkwire.EndFrame(zkwire.AppendMultiEnd(b), mark), true
}
