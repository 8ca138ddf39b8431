package wire

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/bufpool"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// peer is the server's side of one connection; its methods run on the
// connection's goroutine.
type peer struct {
	stream
	session
	s        *Server
	shared   connection
	in       controlFrame
	out      []byte       // buffer for a response
	loan     bufpool.Loan // of the current request
	reserved int64        // bytes that the current request holds in taken
	rows     int64        // that it holds in taken.rows
	taken    *Room
	readBy   time.Time  // deadline for the rest of the current request
	watch    chan error // set while a goroutine waits for the client's next byte

	mutedUntil time.Time // zero unless the last request went beyond a quota
	librdkafka bool      // the client's ApiVersions has named that library or a binding of it
}

type header struct {
	key, version int16
	corr         int32
	clientID     string
}

// clientError is a reason to close a connection that is worth a line in the log. Most are the client's mistakes.
type clientError struct {
	reason       string
	key, version int16
	err          error
}

func (c *clientError) Error() string { return c.reason }

// mistake returns a clientError that concerns no particular request. detail may be nil.
func mistake(reason string, detail error) error { return &clientError{reason, -1, -1, detail} }

var errHangup = errors.New("the handler closed the connection")

// errLongString is why kmsg's AppendTo returns nil. For a message without fields it returns its
// argument, so that must not be nil.
var errLongString = errors.New("it has a name or value of more than 32767 bytes, which Kafka's protocol cannot carry; shorten that")

func (h header) answerTooLong() error {
	return &clientError{"the answer cannot be sent", h.key, h.version, errLongString}
}

func (s *Server) newPeer(nc net.Conn) *peer {
	return &peer{s: s, stream: newStream(nc)}
}

// serve handles one request after the other until the connection ends.
func (p *peer) serve(server context.Context) {
	ctx, cancel := context.WithCancel(server)
	defer cancel()
	p.shared.Context = ctx
	err := p.s.awaitThaw()
	if err == nil {
		err = p.authenticate(ctx)
	}
	for err == nil {
		if err = p.serveOne(ctx, server); err == nil {
			err = p.mute(ctx)
		}
	}
	if p.watch != nil {
		p.nc.Close()
		<-p.watch
	}
	var c *clientError
	if errors.As(err, &c) && ctx.Err() == nil {
		p.s.report(p.nc, c)
	}
}

// report logs why a connection is closed, unless the same was logged shortly before.
func (s *Server) report(nc net.Conn, c *clientError) {
	more, report := s.faults.note(nc.RemoteAddr(), c, time.Now())
	if !report {
		return
	}
	fields := logrus.Fields{"listener": nc.LocalAddr().String(), "remote": nc.RemoteAddr().String()}
	if c.key >= 0 {
		fields["key"], fields["version"] = c.key, c.version
	}
	if c.err != nil {
		fields["error"] = c.err
	}
	if more > 0 {
		fields["repeated"] = more
	}
	s.o.Log.WithFields(fields).Warn("connection closed: " + c.reason)
}

// serveOne reads, handles and answers one request.
func (p *peer) serveOne(ctx, server context.Context) error {
	frame, err := p.read(ctx)
	defer p.release()
	if err != nil {
		return err
	}
	r := &Request{Remote: p.nc.RemoteAddr(), Local: p.nc.LocalAddr(), Principal: p.principal, Bill: p.s.o.Quotas.Open(), Loan: &p.loan, answer: make(chan answer, 1)}
	admit := func(rows int) error { return p.reserveRows(ctx, rows) }
	h, err := p.s.parse(frame, r, admit)
	p.in.giveBack()
	if errors.Is(err, errTooManyRows) || errors.Is(err, errRepeats) {
		return &clientError{"the request is too large", h.key, h.version, err}
	} else if err != nil {
		return &clientError{"a request cannot be read", h.key, h.version, err}
	}
	if h.key == keyAPIVersions {
		r.addressBill()
		return p.respond(ctx, h, r, r.charged(answer{kafka: p.apiVersions(h.version, r.Kafka)}, len(frame)))
	}
	if (h.key == keySASLHandshake || h.key == keySASLAuthenticate) && p.s.o.Security != nil {
		return p.lateSASL(ctx, h, r.Kafka)
	}
	var forwarded header
	enveloped := h.key == keyEnvelope && p.s.o.OpenEnvelopes
	if enveloped {
		var code kafka.ErrorCode
		if forwarded, code = p.s.unwrap(r, admit); code != kafka.NoError {
			return p.write(h, answer{kafka: &kmsg.EnvelopeResponse{ErrorCode: int16(code)}})
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.addressBill()
	r.Connection = &p.shared
	p.s.handler.Handle(ctx, r)
	r.Bill.Pause()
	a, err := p.await(ctx, cancel, r)
	if err != nil {
		p.releaseLater(server, r)
		return err
	}
	r.Bill.Resume()
	a = r.charged(r.amended(a), len(frame))
	if enveloped && a.kafka != nil {
		a = wrap(forwarded, a.kafka)
	}
	if err := p.respond(ctx, h, r, a); err != nil {
		return err // after Hangup the handler may still use the loan
	}
	p.loan.Return()
	return nil
}

// await waits for the handler's answer. It cancels the request if the client disconnects.
func (p *peer) await(ctx context.Context, cancel context.CancelFunc, r *Request) (answer, error) {
	select {
	case a := <-r.answer:
		return a, nil
	default:
	}
	p.watchClient()
	for {
		select {
		case a := <-r.answer:
			return a, nil
		case err := <-p.watch:
			p.watch = nil // nil error: the next request came before this one's answer
			if err != nil {
				cancel()
				return answer{}, err
			}
		case <-ctx.Done():
			return answer{}, ctx.Err()
		}
	}
}

// watchClient makes p.watch yield nil when the client's next byte arrives, or why none will.
func (p *peer) watchClient() {
	p.nc.SetReadDeadline(time.Time{})
	watch := make(chan error, 1)
	go func() {
		_, err := p.br.Peek(1)
		watch <- err
	}()
	p.watch = watch
}

// read returns the next request's frame. It checks size, key and version before it reads the body.
func (p *peer) read(ctx context.Context) ([]byte, error) {
	o := &p.s.o
	var idle time.Time
	if o.IdleTimeout > 0 {
		idle = time.Now().Add(o.IdleTimeout)
	}
	p.nc.SetReadDeadline(idle)
	if p.watch != nil {
		err := <-p.watch
		p.watch = nil
		if err != nil {
			return nil, err
		}
	}
	if _, err := p.br.Peek(1); err != nil {
		return nil, err
	}
	if err := p.s.awaitThaw(); err != nil {
		return nil, err
	}
	p.startReadTimeout()
	b, err := p.br.Peek(8)
	if err != nil {
		return nil, truncated(err, -1, -1)
	}
	size := int64(int32(binary.BigEndian.Uint32(b)))
	key, version := int16(binary.BigEndian.Uint16(b[4:])), int16(binary.BigEndian.Uint16(b[6:]))
	if limit := o.maxSize(key); size < 8 || size > limit {
		if looksLikeTLS(b) && p.encrypted == nil {
			return nil, p.s.unexpectedTLS()
		}
		if size > limit && p.serves(key, version) {
			return nil, &clientError{"the request is too large", key, version,
				fmt.Errorf("it has %d bytes, and this port takes at most %d: send fewer partitions or records in one request", size, limit)}
		}
		return nil, &clientError{"not a Kafka request", -1, -1, fmt.Errorf("a size of %d bytes is outside 8 to %d", size, limit)}
	}
	if err := p.checkSession(key); err != nil {
		return nil, err
	}
	if !p.serves(key, version) {
		return nil, &clientError{"the request is not served here", key, version, nil}
	}
	p.br.Discard(4)
	if err := p.reserve(ctx, key, size); err != nil {
		return nil, truncated(err, key, version)
	}
	var buf []byte
	if key == keyProduce && o.LendRecords && size <= usualRequest {
		buf = p.loan.Take(int(size))
	} else if isControl(key) { // its decoding copies
		p.in = o.Shared.borrow(ctx, size)
		buf = *p.in.buf
		p.startReadTimeout()
	}
	frame, err := readBody(bodyReader{p}, buf, int(size))
	if err != nil {
		p.in.giveBack()
		return nil, truncated(err, key, version)
	}
	if isControl(key) && cap(frame) <= keepBuffer {
		*p.in.buf = frame
	}
	return frame, nil
}

// reserve waits until a request fits into its Room. Requests up to their unreserved size
// need none. That covers the usual control requests, and follower fetches, on which
// acks=all depends.
func (p *peer) reserve(ctx context.Context, key int16, size int64) error {
	room := p.s.o.Room
	if key != keyProduce {
		if room = p.s.o.Large; size <= unreserved(key) {
			return nil
		}
	}
	if room == nil {
		return nil
	}
	if key != keyProduce {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, p.s.o.ReadTimeout)
		defer cancel()
	}
	waited, err := room.take(ctx, size)
	if err != nil {
		return fmt.Errorf("no room for a request of %d bytes: %w", size, err)
	}
	p.taken, p.reserved = room, size
	if waited {
		p.startReadTimeout()
	}
	return nil
}

// reserveRows waits until the rows of a request that has reserved its bytes fit as well. Whoever
// holds rows never waits for bytes, so the two waits cannot deadlock.
func (p *peer) reserveRows(ctx context.Context, rows int) error {
	if p.reserved == 0 || rows <= fewRows {
		return nil
	}
	p.taken.rows.release(p.rows) // those of an Envelope around this request
	p.rows = 0
	ctx, cancel := context.WithTimeout(ctx, p.s.o.ReadTimeout)
	defer cancel()
	if _, err := p.taken.rows.take(ctx, int64(rows)); err != nil {
		return fmt.Errorf("no room for a request of %d rows: %w", rows, err)
	}
	p.rows = int64(rows)
	return nil
}

// Size limits. A request without records takes about 25 times its size once decoded.
const (
	maxOtherRequest = 16 << 20 // for requests other than Produce and control requests
	small           = 64 << 10 // needs no reservation
	smallFetch      = 4 << 20
	smallControl    = 16 << 20
)

// maxSize returns the size limit for a request.
func (o *ServerOptions) maxSize(key int16) int64 {
	if key == keyProduce || isControl(key) {
		return int64(o.MaxFrame)
	}
	return int64(min(o.MaxFrame, maxOtherRequest))
}

// unreserved returns the size up to which a request needs no reservation.
func unreserved(key int16) int64 {
	switch {
	case key == keyFetch:
		return smallFetch
	case isControl(key):
		return smallControl
	}
	return small
}

// releaseLater keeps a disconnected client's reservation until the handler, which still
// holds the records, answers.
func (p *peer) releaseLater(server context.Context, r *Request) {
	if p.reserved == 0 {
		return
	}
	room, size, rows := p.taken, p.reserved, p.rows
	p.reserved, p.rows, p.taken = 0, 0, nil
	p.s.wg.Go(func() {
		select {
		case <-r.answer:
		case <-server.Done():
		}
		room.rows.release(rows)
		room.release(size)
	})
}

func (p *peer) release() {
	if p.reserved > 0 {
		if p.rows > 0 {
			p.taken.rows.release(p.rows)
		}
		p.taken.release(p.reserved)
		p.reserved, p.rows, p.taken = 0, 0, nil
	}
}

// truncated turns an error inside a frame into a clientError, unless the server closed
// the connection.
func truncated(err error, key, version int16) error {
	if errors.Is(err, net.ErrClosed) {
		return err
	}
	return &clientError{"the connection ended inside a request", key, version, err}
}

func isControl(key int16) bool { return MaxVersion(control.Kind(key)) >= 0 }

// parse decodes a request that the server offers into r. Before that it passes the number of rows to
// admit, which may be nil.
func (s *Server) parse(frame []byte, r *Request, admit func(rows int) error) (header, error) {
	d := &reader{b: frame}
	h := header{key: d.int16(), version: d.int16(), corr: d.int32()}
	r.Key, r.Version = h.key, h.version
	if h.key == keyAPIVersions && h.version > s.table[h.key].Max {
		return h, nil // ignore the rest; the response lists the supported versions
	}
	if h.key != keyControlledShutdown || h.version > 0 {
		h.clientID, _ = d.nullable()
		r.ClientID = h.clientID
	}
	if isControl(h.key) {
		d.flexible = h.version >= flexibleFrom(control.Kind(h.key))
	} else {
		r.Kafka = kmsg.RequestForKey(h.key)
		r.Kafka.SetVersion(h.version)
		d.flexible = r.Kafka.IsFlexible()
	}
	d.tags()
	if d.err != nil {
		return h, fmt.Errorf("header: %w", d.err)
	}
	var err error
	if isControl(h.key) {
		r.Control, r.KRaft, err = decodeRequest(control.Kind(h.key), h.version, d.b, s.o.Shared)
		return h, err
	}
	rows, err := countRows(r.Kafka, d.b)
	if err == nil && admit != nil {
		err = admit(rows)
	}
	if err != nil {
		return h, err
	}
	r.body = d.b
	if err := readInto(r.Kafka, d.b); err != nil {
		return h, err
	}
	return h, checkRepeats(r.Kafka)
}

// write sends one answer.
func (p *peer) write(h header, a answer) error {
	bufs, err := p.encode(h, a)
	if err != nil {
		return err
	}
	return p.sendAnswer(bufs)
}

// encode returns the frame of an answer in pieces, or none if there is nothing to send.
func (p *peer) encode(h header, a answer) (net.Buffers, error) {
	if cap(p.out) > keepBuffer {
		p.out = nil
	}
	out := append(p.out[:0], 0, 0, 0, 0)
	out = appendInt32(out, h.corr)
	var inserts []Insert
	switch {
	case a.nothing:
		return nil, nil
	case a.tooLong:
		return nil, h.answerTooLong()
	case a.control != nil:
		out = endStruct(out, h.version >= flexibleFrom(a.control.Kind))
		out = AppendResponse(out, a.control, h.version)
	case a.kafka != nil:
		out = endStruct(out, a.kafka.IsFlexible() && h.key != keyAPIVersions)
		if scattered, ok := a.kafka.(Scattered); ok {
			out, inserts = scattered.AppendScattered(out)
		} else {
			out = p.appendAnswer(out, a.kafka)
		}
		if out == nil {
			return nil, h.answerTooLong()
		}
	default:
		return nil, errHangup
	}
	p.out = out
	bufs, size := gather(out, inserts)
	if size-4 > math.MaxInt32 {
		return nil, fmt.Errorf("an answer of %d bytes does not fit into a frame", size)
	}
	binary.BigEndian.PutUint32(out, uint32(size-4))
	return bufs, nil
}

func (p *peer) sendAnswer(bufs net.Buffers) error {
	if len(bufs) == 0 {
		return nil
	}
	if err := p.s.awaitThaw(); err != nil {
		return err
	}
	p.nc.SetWriteDeadline(time.Now().Add(p.s.o.WriteTimeout))
	if err := p.sendPieces(bufs); err != nil {
		return fmt.Errorf("answer: %w", err)
	}
	return nil
}

// gather interleaves out with the inserts, and returns the pieces and their total size.
func gather(out []byte, inserts []Insert) (bufs net.Buffers, size int) {
	size = len(out)
	from := 0
	for _, in := range inserts {
		if in.At > from {
			bufs = append(bufs, out[from:in.At])
		}
		for _, b := range in.Bytes {
			bufs = append(bufs, b)
			size += len(b)
		}
		from = in.At
	}
	if from < len(out) {
		bufs = append(bufs, out[from:])
	}
	return bufs, size
}
