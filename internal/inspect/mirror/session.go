package mirror

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// session is a zkmeta.Source that watches whatever it reads, and collects the notices.
type session struct {
	reader *zkstore.Reader
	wake   chan struct{} // has a token after a notice

	mu      sync.Mutex
	dirty   map[string]struct{} // paths with a notice since the last take
	awaited map[string]struct{} // missing nodes with a watch
}

func dial(ctx context.Context, o zkstore.Options) (s *session, err error) {
	s = &session{wake: make(chan struct{}, 1), dirty: map[string]struct{}{}, awaited: map[string]struct{}{}}
	s.reader, err = zkstore.DialReader(ctx, o, func(n zkpaths.Notice) { s.notice(n.Path) })
	return s, err
}

func (s *session) connected() bool { return s.reader.State() == zkstore.Connected }

func (s *session) notice(path string) {
	s.mu.Lock()
	s.dirty[path] = struct{}{}
	delete(s.awaited, path)
	s.mu.Unlock()
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// take returns the paths that have had a notice since the last call.
func (s *session) take() []string {
	s.mu.Lock()
	dirty := s.dirty
	s.dirty = map[string]struct{}{}
	s.mu.Unlock()
	return slices.Collect(maps.Keys(dirty))
}

// awaiting returns the number of watches on missing nodes.
func (s *session) awaiting() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.awaited)
}

// Read implements zkmeta.Source.
func (s *session) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	reads = slices.Clone(reads)
	for i := range reads {
		reads[i].Watch = true
	}
	nodes, err := s.reader.Read(ctx, reads)
	if err != nil {
		return nil, err
	}
	var missing []zkpaths.Read // only exists can watch them
	for i, r := range reads {
		if nodes[i].Code == zkpaths.NoNode && r.Op != zkpaths.Exists {
			missing = append(missing, zkpaths.Read{Op: zkpaths.Exists, Path: r.Path, Watch: true})
		}
	}
	if err := s.await(ctx, missing); err != nil {
		return nil, err
	}
	return nodes, nil
}

// await watches for the creation of nodes that were missing a moment ago.
func (s *session) await(ctx context.Context, missing []zkpaths.Read) error {
	if len(missing) == 0 {
		return nil
	}
	s.mu.Lock()
	for _, r := range missing {
		s.awaited[r.Path] = struct{}{}
	}
	s.mu.Unlock()
	nodes, err := s.reader.Read(ctx, missing)
	for i, n := range nodes {
		if n.Code != zkpaths.NoNode { // created between the two reads
			s.notice(missing[i].Path)
		}
	}
	return err
}
