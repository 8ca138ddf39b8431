package wire

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/bufpool"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/security/tlsconn"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	keyControlledShutdown int16 = 7
	keyProduce            int16 = 0
	keyFetch              int16 = 1
	keyAPIVersions        int16 = 18
	keySASLHandshake      int16 = 17
	keySASLAuthenticate   int16 = 36
	keyEnvelope           int16 = 58
)

const (
	defaultMaxFrame = 100 << 20 // Kafka's socket.request.max.bytes
	keepBuffer      = 1 << 20   // larger buffers are not reused
	readStep        = 1 << 20   // memory for a body grows by at least this much
	ioBuffer        = 4 << 10
)

// DialOptions configures a client's connection.
type DialOptions struct {
	ClientID       string        // may be empty
	ConnectTimeout time.Duration // 0: as long as the context allows
	MaxResponse    int           // bytes of one answer; 0 is 100 MiB
	// Security makes Dial start TLS and authenticate; nil means PLAINTEXT. A Conn reconnects
	// between two requests before the lifetime of its SASL session ends.
	Security *ClientSecurity
	// Dialer, if set, replaces TCP, for tests and simulation.
	Dialer func(ctx context.Context, network, addr string) (net.Conn, error)
}

// Conn is a client's connection to one Kafka server: one request in flight.
// Only Close may be called while another method runs. After any error but an
// answer's own error code the connection is closed and of no more use.
type Conn struct {
	stream
	clientID string
	max      int
	corr     int32
	head     []byte        // frame size, header and what is encoded for this receiver alone
	in       []byte        // an answer's bytes, valid until the next request
	lent     *bufpool.Loan // for the answer to the current request, or nil
	served   int           // requests answered

	addr    string
	options DialOptions
	renewAt time.Time // when to replace the stream; zero means never

	mu          sync.Mutex // orders Close and the replacement
	closed      bool
	stopRenewal context.CancelFunc
}

// Dial connects to host:port and authenticates. The context bounds only that.
func Dial(ctx context.Context, addr string, o DialOptions) (*Conn, error) {
	if o.ConnectTimeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, o.ConnectTimeout)
		defer cancel()
	}
	dial := o.Dialer
	if dial == nil {
		dial = (&net.Dialer{}).DialContext
	}
	nc, err := dial(ctx, "tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", addr, err)
	}
	c := &Conn{stream: newStream(nc), addr: addr, options: o, clientID: o.ClientID, max: o.MaxResponse}
	if c.max <= 0 {
		c.max = defaultMaxFrame
	}
	if err := c.authenticate(ctx); err != nil {
		c.Close()
		return nil, fmt.Errorf("connect to %s: %w", addr, err)
	}
	return c, nil
}

// Close closes the connection; a request in flight fails.
func (c *Conn) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	if c.stopRenewal != nil {
		c.stopRenewal()
	}
	return c.nc.Close()
}

// Request sends one kmsg request at the version set in it and waits for the
// answer. StopReplica, LeaderAndIsr and UpdateMetadata go through Control.
func (c *Conn) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return c.RequestLent(ctx, req, nil)
}

// RequestLent is like Request, but the byte slices in the answer are valid only until lent is returned.
func (c *Conn) RequestLent(ctx context.Context, req kmsg.Request, lent *bufpool.Loan) (kmsg.Response, error) {
	resp := req.ResponseKind()
	c.start(req.Key(), req.GetVersion(), req.IsFlexible())
	c.head = req.AppendTo(c.head)
	if c.head == nil {
		return nil, fmt.Errorf("%s v%d cannot be sent: %w", kmsg.NameForKey(req.Key()), req.GetVersion(), errLongString)
	}
	c.in, c.lent = nil, lent // kmsg's answers may point into the frame
	body, err := c.roundTrip(ctx, nil, resp.IsFlexible() && req.Key() != keyAPIVersions)
	c.in, c.lent = nil, nil
	if err != nil {
		return nil, fmt.Errorf("%s v%d: %w", kmsg.NameForKey(req.Key()), req.GetVersion(), err)
	}
	if err := readInto(resp, body); err != nil {
		c.Close()
		return nil, fmt.Errorf("the answer to %s v%d cannot be read: %w", kmsg.NameForKey(req.Key()), req.GetVersion(), err)
	}
	return resp, nil
}

// Forward sends a request from another connection unchanged, and returns the response as
// Encoded. The server must support the request's version.
func (c *Conn) Forward(ctx context.Context, r *Request) (kmsg.Response, error) {
	resp := r.Kafka.ResponseKind()
	c.start(r.Key, r.Version, r.Kafka.IsFlexible())
	c.in = nil // the answer is kept
	body, err := c.roundTrip(ctx, r.body, resp.IsFlexible())
	c.in = nil
	if err != nil {
		return nil, fmt.Errorf("%s v%d: %w", kmsg.NameForKey(r.Key), r.Version, err)
	}
	return Encoded{resp, body}, nil
}

// readInto decodes with kmsg, and turns a panic on malformed input into an error.
func readInto(m interface{ ReadFrom([]byte) error }, body []byte) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("malformed: %v", p)
		}
	}()
	return m.ReadFrom(body)
}

// Control sends one control request, which must have passed through Sendable, and waits
// for the response. shared, if not nil, is the output of AppendMetadata for this request
// and version; it is sent without being copied.
func (c *Conn) Control(ctx context.Context, req control.Request, version int16, shared []byte) (*control.Response, error) {
	body, err := c.control(ctx, req, version, shared)
	if err != nil {
		return nil, err
	}
	resp, err := DecodeResponse(req, version, body)
	if err != nil {
		c.Close()
	}
	return resp, err
}

// ControlFailures is like Control, but decodes the response with DecodeFailures.
func (c *Conn) ControlFailures(ctx context.Context, req control.Request, version int16) (resp *control.Response, full bool, err error) {
	body, err := c.control(ctx, req, version, nil)
	if err != nil {
		return nil, false, err
	}
	resp, full, err = DecodeFailures(req, version, body)
	if err != nil {
		c.Close()
	}
	return resp, full, err
}

func (c *Conn) control(ctx context.Context, req control.Request, version int16, shared []byte) ([]byte, error) {
	flexible := version >= flexibleFrom(req.Kind())
	c.start(int16(req.Kind()), version, flexible)
	if um, ok := req.(*control.UpdateMetadataRequest); ok && shared != nil {
		c.head = AppendUpdateMetadataHeader(c.head, um.Header, version)
	} else {
		c.head = AppendRequest(c.head, req, version)
		shared = nil
	}
	body, err := c.roundTrip(ctx, shared, flexible)
	if err != nil {
		return nil, fmt.Errorf("%s v%d: %w", req.Kind(), version, err)
	}
	return body, nil
}

// start begins a frame: size (set later) and request header. ControlledShutdown
// v0 has no client id in its header.
func (c *Conn) start(key, version int16, flexible bool) {
	if cap(c.head) > keepBuffer {
		c.head = nil
	}
	c.corr++
	c.head = append(c.head[:0], 0, 0, 0, 0)
	c.head = appendInt16(c.head, key)
	c.head = appendInt16(c.head, version)
	c.head = appendInt32(c.head, c.corr)
	if key == keyControlledShutdown && version == 0 {
		return
	}
	c.head = appendString(c.head, c.clientID, false)
	c.head = endStruct(c.head, flexible)
}

// roundTrip sends c.head and tail as one frame and returns the response body.
func (c *Conn) roundTrip(ctx context.Context, tail []byte, flexibleHeader bool) ([]byte, error) {
	if err := c.renew(ctx); err != nil {
		return nil, err
	}
	return c.interruptible(ctx, func() ([]byte, error) { return c.exchange(tail, flexibleHeader) })
}

// interruptible runs an exchange. It closes the connection if that fails or ctx ends.
func (c *Conn) interruptible(ctx context.Context, exchange func() ([]byte, error)) ([]byte, error) {
	stop := context.AfterFunc(ctx, func() { c.Close() })
	body, err := exchange()
	if err != nil {
		err = c.explainTLS(err)
	}
	if !stop() && err == nil {
		err = ctx.Err() // closed just as the answer came
	}
	if err != nil {
		c.Close()
		if cause := context.Cause(ctx); cause != nil {
			err = cause
		}
		return nil, err
	}
	c.served++
	return body, nil
}

func (c *Conn) exchange(tail []byte, flexibleHeader bool) ([]byte, error) {
	size := len(c.head) - 4 + len(tail)
	binary.BigEndian.PutUint32(c.head, uint32(size))
	if len(tail) > 0 {
		if err := c.sendPieces(net.Buffers{c.head, tail}); err != nil {
			return nil, fmt.Errorf("send: %w", err)
		}
	} else if err := c.send(c.head); err != nil {
		return nil, fmt.Errorf("send: %w", err)
	}
	h, err := c.br.Peek(8)
	if c.served == 0 && c.encrypted == nil && len(h) >= 2 && h[0] == 0x15 && h[1] == 3 { // a TLS alert
		return nil, &tlsconn.Error{Cause: "the server expects TLS on this port", Remedy: "use the security protocol SSL or SASL_SSL"}
	}
	if err != nil {
		return nil, fmt.Errorf("await the answer: %w", err)
	}
	n := int(int32(binary.BigEndian.Uint32(h)))
	if n < 4 || n > c.max {
		return nil, fmt.Errorf("an answer of %d bytes is outside 4 to %d", n, c.max)
	}
	if corr := int32(binary.BigEndian.Uint32(h[4:])); corr != c.corr {
		return nil, fmt.Errorf("received the answer to request %d, expected %d", corr, c.corr)
	}
	c.br.Discard(8)
	if c.lent != nil && n-4 <= bufpool.Max { // a leader is trusted with that much before it has sent it
		c.in = c.lent.Take(n - 4)
	}
	in, err := readBody(c.br, c.in, n-4)
	if err != nil {
		return nil, fmt.Errorf("read the answer: %w", err)
	}
	if cap(in) <= keepBuffer {
		c.in = in[:0]
	} else {
		c.in = nil
	}
	if flexibleHeader {
		r := &reader{b: in, flexible: true}
		r.tags()
		return r.b, r.err
	}
	return in, nil
}

// readBody reads n bytes into buf. It grows buf as bytes arrive, so a declared size alone
// costs nothing.
func readBody(r io.Reader, buf []byte, n int) ([]byte, error) {
	buf = buf[:0]
	for len(buf) < n {
		k := min(n-len(buf), max(readStep, len(buf)))
		at := len(buf)
		if cap(buf)-at >= k {
			buf = buf[:at+k]
		} else {
			grown := make([]byte, at+k, max(at+k, min(n, 2*at)))
			copy(grown, buf)
			buf = grown
		}
		if _, err := io.ReadFull(r, buf[at:]); err != nil {
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			return nil, err
		}
	}
	return buf, nil
}

// Versions has the version range of every request a server offers, by key.
type Versions map[int16]kafka.VersionRange

// APIVersions returns the versions that the server offers. It asks with version 3, and
// falls back to an older one if necessary.
func (c *Conn) APIVersions(ctx context.Context) (Versions, error) { return c.apiVersions(ctx, 3) }

func (c *Conn) apiVersions(ctx context.Context, version int16) (Versions, error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "zkcontroller", "1"
	for {
		req.Version = version
		c.start(keyAPIVersions, version, version >= 3)
		c.head = req.AppendTo(c.head)
		body, err := c.roundTrip(ctx, nil, false)
		if err != nil {
			return nil, fmt.Errorf("ApiVersions v%d: %w", version, err)
		}
		resp := kmsg.NewPtrApiVersionsResponse()
		resp.Version = version
		if len(body) >= 2 && kafka.ErrorCode(binary.BigEndian.Uint16(body)) == kafka.UnsupportedVersion {
			resp.Version = 0 // the body of a version the server does not know is v0's
		}
		if err := readInto(resp, body); err != nil {
			c.Close()
			return nil, fmt.Errorf("the answer to ApiVersions v%d cannot be read: %w", version, err)
		}
		switch code := kafka.ErrorCode(resp.ErrorCode); {
		case code == kafka.NoError:
			return versionsOf(resp), nil
		case code != kafka.UnsupportedVersion || version == 0:
			return nil, fmt.Errorf("ApiVersions v%d: %w", version, code)
		}
		known, ok := versionsOf(resp)[keyAPIVersions]
		if next := min(known.Max, version-1); ok && next > 0 {
			version = next
		} else {
			version = 0
		}
	}
}

func versionsOf(resp *kmsg.ApiVersionsResponse) Versions {
	v := make(Versions, len(resp.ApiKeys))
	for _, k := range resp.ApiKeys {
		v[k.ApiKey] = kafka.VersionRange{Min: k.MinVersion, Max: k.MaxVersion}
	}
	return v
}
