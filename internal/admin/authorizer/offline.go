package authorizer

import (
	"context"
	"iter"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/security/acls"
)

// Znodes yields the path and payload of each znode that stores a part of s.
func Znodes(s *acls.Set) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for _, p := range s.Patterns() {
			if !yield(pathOf(p), encodeEntries(s.Entries(p))) {
				return
			}
		}
	}
}

// Stored returns the ACLs in a copy of a cluster's znodes. It leaves out znodes that cannot be decoded.
func Stored(ctx context.Context, z adminzk.Reader) (*acls.Set, error) {
	lists := map[acls.Pattern]acls.List{}
	for _, p := range directories() {
		names, err := adminzk.Children(ctx, z, directoryOf(p))
		if err != nil {
			return nil, err
		}
		for _, p.Name = range names {
			n, _, err := adminzk.Get(ctx, z, pathOf(p))
			if err != nil {
				return nil, err
			}
			if entries, err := decodeEntries(pathOf(p), n); err == nil {
				lists[p] = acls.List{Entries: entries}
			}
		}
	}
	return new(acls.Set).With(lists), nil
}
