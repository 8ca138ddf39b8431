package zkserver

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
)

// InMemory reports whether the server has no data folder.
func (s *Server) InMemory() bool { return !s.durable() }

// Rewind gives the tree exactly the paths, data and ACLs of znodes, which are in the order of Walk and not
// ephemeral. It does so by ordinary writes under one lock: sessions go on, their watches fire, and zxids,
// versions and sequence numbers only grow.
func (s *Server) Rewind(znodes []Saved) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		return ErrServerClosed
	case s.durable():
		return errors.New("a server with a data folder cannot be rewound")
	}
	defer s.flush(nil)
	own := s.openSession(s.o.MinSessionTimeout)
	defer s.endSession(own, 0)
	super := Who{Session: own.id, Identities: []Identity{{Scheme: "super"}}}
	for _, op := range rewindOps(s.tree, znodes) {
		res := s.tree.Write(super, s.now(), op)
		if code := res.Code(); code != OK {
			return fmt.Errorf("rewind %s: %w", op.Path, code)
		}
		s.deliver(res.Fired)
	}
	return nil
}

// rewindOps returns the writes that turn t into znodes.
func rewindOps(t *Tree, znodes []Saved) (ops []Op) {
	wanted := make(map[string]Mode, len(znodes))
	for _, z := range znodes {
		wanted[z.Path] = z.Mode
	}
	kept := map[string]Saved{}
	t.Walk(func(z Saved) {
		parent, _ := split(z.Path)
		_, parentKept := kept[rootName(parent)]
		if mode, ok := wanted[z.Path]; ok && mode == z.Mode && (parentKept || z.Path == "/") {
			z.Data = bytes.Clone(z.Data)
			kept[z.Path] = z
		} else {
			ops = append(ops, Op{Kind: OpDelete, Path: z.Path, Version: AnyVersion})
		}
	})
	slices.Reverse(ops) // children first
	for _, z := range znodes {
		now, exists := kept[z.Path]
		if !exists {
			ops = append(ops, Op{Kind: OpCreate, Path: z.Path, Data: z.Data, ACL: z.ACL, Mode: z.Mode, TTL: z.TTL})
			continue
		}
		if !bytes.Equal(now.Data, z.Data) {
			ops = append(ops, Op{Kind: OpSet, Path: z.Path, Data: z.Data, Version: AnyVersion})
		}
		if !slices.Equal(now.ACL, z.ACL) {
			ops = append(ops, Op{Kind: OpSetACL, Path: z.Path, ACL: z.ACL, Version: AnyVersion})
		}
	}
	return ops
}
