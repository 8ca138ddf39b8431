package wire

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/rules/quota/throttling"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// APIVersion is one row of what a server offers.
type APIVersion struct {
	Key int16
	kafka.VersionRange
}

// Handler answers requests. It must ensure that r.Reply, r.ReplyControl, r.Done or
// r.Hangup is called exactly once, from any goroutine, now or later; until then the
// connection's next request waits. The context ends when the connection or the server
// does.
type Handler interface {
	Handle(ctx context.Context, r *Request)
}

// HandlerFunc adapts a function to the Handler interface.
type HandlerFunc func(ctx context.Context, r *Request)

// Handle calls f.
func (f HandlerFunc) Handle(ctx context.Context, r *Request) { f(ctx, r) }

// ServerOptions configures a Server. Zero values mean the defaults.
type ServerOptions struct {
	// Table is what the server offers, limited to what can be decoded. Any other key or
	// version closes the connection. If it has ApiVersions (18), the server answers that
	// itself. It is required.
	Table []APIVersion
	// OpenEnvelopes also offers Envelope (58). The handler gets the Forwardable request inside.
	OpenEnvelopes bool
	// EnvelopePrincipals declares that the handler authorizes both Request.Forwarder and
	// Request.Principal. Without it, the Envelopes of authenticated clients are refused.
	EnvelopePrincipals bool

	// Security is what clients must prove before the handler gets a request; nil means PLAINTEXT.
	// It adds all versions of the SASL requests to a Table without SaslHandshake.
	Security *ServerSecurity

	MaxFrame int // bytes of one request, default 100 MiB; only Produce and control requests may exceed 16 MiB
	// Room limits the memory of unanswered Produce requests; nil means no limit. Servers may
	// share one.
	Room *Room
	// Large does the same for all other large requests. If it is nil, the servers with the
	// same Shared share DefaultLarge bytes.
	Large *Room
	// LendRecords declares that the handler is done with the records of a Produce when it calls
	// Reply or Done, so that their memory can be used again.
	LendRecords bool
	// Shared, if not nil, lets several servers decode identical UpdateMetadata requests once.
	Shared *Shared
	// Quotas, if not nil, delays the requests and connections of clients beyond their quotas.
	Quotas *throttling.Meters

	// Limits, if not nil, replaces IdleTimeout, lowers MaxFrame, and limits the connections of each
	// address. The servers of one node share it.
	Limits *throttling.ConnectionLimits

	MaxConnections int           // more are closed at once; default unlimited
	IdleTimeout    time.Duration // between requests; default none
	ReadTimeout    time.Duration // for the rest of a request whose size was read, and for authentication; default 30 s
	WriteTimeout   time.Duration // for one answer; default 30 s

	Log logrus.FieldLogger // nil discards the log

	// Frozen returns nil, or a channel until whose closing the server reads and answers nothing. It still
	// accepts connections, as the kernel does for a process that stands still. Frozen may be nil.
	Frozen func() <-chan struct{}
	// RefusesNewGroups declares that the handler refuses every version of ConsumerGroupHeartbeat; see peer.offers.
	RefusesNewGroups bool
}

func (o ServerOptions) withDefaults() ServerOptions {
	def := func(v *time.Duration) {
		if *v <= 0 {
			*v = 30 * time.Second
		}
	}
	def(&o.ReadTimeout)
	def(&o.WriteTimeout)
	if l := o.Limits; l != nil {
		o.IdleTimeout, o.MaxFrame = l.Idle, min(cmp.Or(o.MaxFrame, l.MaxRequest), l.MaxRequest)
	}
	if o.MaxFrame <= 0 {
		o.MaxFrame = defaultMaxFrame
	}
	if o.MaxConnections <= 0 {
		o.MaxConnections = math.MaxInt32
	}
	if o.Security != nil {
		o.Security = o.Security.withDefaults()
	}
	if o.Large == nil {
		o.Large = o.Shared.room()
	}
	o.Log = logging.OrDiscard(o.Log)
	return o
}

// Server is one listening port.
type Server struct {
	o       ServerOptions
	handler Handler
	ln      net.Listener
	table   map[int16]kafka.VersionRange
	cancel  context.CancelFunc
	closing <-chan struct{}
	frozen  func() <-chan struct{}
	wg      sync.WaitGroup

	refusesNewGroups bool

	mu     sync.Mutex
	conns  map[net.Conn]struct{}
	closed bool
	faults faults
	full   bool // the limit was reported
}

// Serve accepts connections from ln, which it then owns, until Close. The handler h is required.
func Serve(ln net.Listener, h Handler, o ServerOptions) *Server {
	ctx, cancel := context.WithCancel(context.Background())
	s := &Server{o: o.withDefaults(), handler: h, ln: ln, cancel: cancel, conns: map[net.Conn]struct{}{}, table: map[int16]kafka.VersionRange{}}
	s.closing, s.frozen, s.refusesNewGroups = ctx.Done(), o.Frozen, o.RefusesNewGroups
	for _, v := range o.Table {
		if v.Max = min(v.Max, newest(v.Key)); v.Min <= v.Max {
			s.table[v.Key] = v.VersionRange
		}
	}
	if _, listed := s.table[keySASLHandshake]; o.Security != nil && !listed {
		s.table[keySASLHandshake] = kafka.VersionRange{Max: 1}
		s.table[keySASLAuthenticate] = kafka.VersionRange{Max: maxSASLAuthenticate}
	}
	if o.OpenEnvelopes {
		s.table[keyEnvelope] = kafka.VersionRange{}
	}
	s.wg.Add(1)
	go s.accept(ctx)
	return s
}

// Addr returns the listener's address.
func (s *Server) Addr() net.Addr { return s.ln.Addr() }

// DropConnections closes every open connection and goes on listening.
func (s *Server) DropConnections() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		c.Close()
	}
}

// Close stops listening, ends every connection and handler's context, and waits
// for the server's goroutines. A handler that ignores its context holds it up.
func (s *Server) Close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.DropConnections()
	s.cancel()
	s.ln.Close()
	s.wg.Wait()
}

func (s *Server) accept(ctx context.Context) {
	defer s.wg.Done()
	failing := false
	for {
		nc, err := s.ln.Accept()
		if err != nil {
			if ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return
			}
			if !failing { // out of file descriptors, most likely: others must end first
				s.o.Log.WithFields(logrus.Fields{"listener": s.ln.Addr().String(), "error": err}).Error("connections cannot be accepted; trying again")
			}
			failing = true
			if ctxtime.Sleep(ctx, 100*time.Millisecond) != nil {
				return
			}
			continue
		}
		failing = false
		if !s.admit(nc) {
			nc.Close()
			continue
		}
		hold := s.o.Quotas.Connect(nc.RemoteAddr())
		s.wg.Go(func() {
			defer s.leave(nc)
			if hold > 0 {
				// The connection is beyond its address's quota. Keeping it waiting slows down a
				// client that reconnects at once.
				ctxtime.Sleep(ctx, hold)
				return
			}
			s.newPeer(nc).serve(ctx)
		})
	}
}

func (s *Server) admit(nc net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return false
	}
	if len(s.conns) >= s.o.MaxConnections {
		if !s.full {
			s.o.Log.WithFields(logrus.Fields{"listener": s.ln.Addr().String(), "limit": s.o.MaxConnections, "remote": nc.RemoteAddr().String()}).
				Warn("connection limit reached; new connections are closed (max.connections)")
		}
		s.full = true
		return false
	}
	if limit, ok := s.o.Limits.Enter(nc.RemoteAddr()); !ok {
		s.report(nc, &clientError{"its address has too many connections", -1, -1,
			fmt.Errorf("the limit is %d: raise max.connections.per.ip or max.connections.per.ip.overrides", limit)})
		return false
	}
	// Warn again only after the count has fallen by a tenth, not for every freed slot.
	s.full = s.full && len(s.conns) > s.o.MaxConnections-1-(s.o.MaxConnections-1)/10
	s.conns[nc] = struct{}{}
	return true
}

func (s *Server) leave(nc net.Conn) {
	s.o.Limits.Leave(nc.RemoteAddr()) // first, so that a client that sees the end may connect again
	nc.Close()
	s.mu.Lock()
	delete(s.conns, nc)
	s.mu.Unlock()
}
