package wire

import (
	"crypto/sha256"
	"sync"
	"weak"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
)

// Shared lets the brokers of one process share the decoded metadata of identical
// UpdateMetadata requests, which they must not modify. It holds weak pointers, so
// metadata that no broker uses is freed. They also share the Room for large requests. The
// zero value is ready to use; nil shares nothing.
type Shared struct {
	mu   sync.Mutex
	last [sharedRequests]*shared // a ring
	next int

	// Both are created on first use.
	large   *Room
	reading chan struct{} // an element for each turn; see frames.go
}

// room returns the default for ServerOptions.Large.
func (s *Shared) room() *Room {
	if s == nil {
		return NewRoom(DefaultLarge)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.large == nil {
		s.large = NewRoom(DefaultLarge)
	}
	return s.large
}

// sharedRequests is the most distinct requests expected in flight at a time.
const sharedRequests = 64

// shared is a decoded Metadata, identified by the hash of its encoding.
type shared struct {
	sum      [sha256.Size]byte
	decoding sync.Mutex
	metadata weak.Pointer[control.Metadata]
}

// metadata returns the cached result for body and version, or else that of decode, which
// is nil on failure.
func (s *Shared) metadata(version int16, body []byte, decode func() *control.Metadata) *control.Metadata {
	if s == nil {
		return decode()
	}
	h := sha256.New()
	h.Write([]byte{byte(version >> 8), byte(version)})
	h.Write(body)
	var sum [sha256.Size]byte
	h.Sum(sum[:0])
	e := s.entry(sum)
	e.decoding.Lock() // others wait rather than do the same
	defer e.decoding.Unlock()
	if m := e.metadata.Value(); m != nil {
		return m
	}
	m := decode()
	if m != nil {
		e.metadata = weak.Make(m)
	}
	return m
}

func (s *Shared) entry(sum [sha256.Size]byte) *shared {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.last {
		if e != nil && e.sum == sum {
			return e
		}
	}
	e := &shared{sum: sum}
	s.last[s.next] = e
	s.next = (s.next + 1) % len(s.last)
	return e
}
