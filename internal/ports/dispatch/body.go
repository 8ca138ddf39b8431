package dispatch

import (
	"slices"
	"sync"
	"weak"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// body is the shared part of an UpdateMetadata as it goes out: checked once,
// and encoded once per version by the first sender that needs it.
type body struct {
	given   *control.Metadata
	sources []weak.Pointer[body] // the bodies merged into this one, in order

	once        sync.Once
	clean       *control.Metadata
	invalid     []string // topics left out
	hasDeletion bool     // it announces the deletion of a topic

	encoded [wire.MaxUpdateMetadata + 1]struct {
		once   sync.Once
		pieces []piece
	}
}

// metadata returns the sendable metadata and the topics that were left out.
func (b *body) metadata() (*control.Metadata, []string) {
	b.once.Do(func() {
		b.clean, b.invalid = wire.SendableMetadata(b.given)
		b.hasDeletion = slices.ContainsFunc(b.clean.Partitions, func(p *control.PartitionState) bool { return p.Leader == kafka.LeaderDuringDelete })
	})
	return b.clean, b.invalid
}

// deletes reports whether the body announces the deletion of a topic.
func (b *body) deletes() bool {
	b.metadata()
	return b.hasDeletion
}

// pieces returns the encoded body, divided if it exceeds limit. It must not be changed.
func (b *body) pieces(version int16, limit int) []piece {
	e := &b.encoded[version]
	e.once.Do(func() {
		m, _ := b.metadata()
		e.pieces = divide(m, version, limit)
	})
	return e.pieces
}

// bodies caches recent bodies so that brokers share them. Only the queues keep them
// alive. A few entries suffice, because a flush fills all queues in quick succession.
type bodies struct {
	mu     sync.Mutex
	recent [8]weak.Pointer[body]
	next   int
}

func (s *bodies) find(is func(*body) bool) *body {
	for _, w := range s.recent {
		if b := w.Value(); b != nil && is(b) {
			return b
		}
	}
	return nil
}

func (s *bodies) remember(b *body) *body {
	s.recent[s.next] = weak.Make(b)
	s.next = (s.next + 1) % len(s.recent)
	return b
}

func (s *bodies) of(m *control.Metadata) *body {
	s.mu.Lock()
	defer s.mu.Unlock()
	if b := s.find(func(b *body) bool { return b.given == m }); b != nil {
		return b
	}
	return s.remember(&body{given: m})
}

// merged returns one body that combines parts and lists the given live brokers. Brokers
// with the same backlog share it.
func (s *bodies) merged(parts []*body, live []kafka.Broker) *body {
	sources := make([]weak.Pointer[body], len(parts))
	lists := make([][]*control.PartitionState, len(parts))
	for i, p := range parts {
		sources[i] = weak.Make(p)
		m, _ := p.metadata()
		lists[i] = m.Partitions
	}
	s.mu.Lock()
	b := s.find(func(b *body) bool { return slices.Equal(b.sources, sources) })
	s.mu.Unlock()
	if b != nil {
		return b
	}
	b = &body{given: &control.Metadata{Partitions: mergePartitions(lists), LiveBrokers: live}, sources: sources}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.remember(b)
}
