package slicesx

import (
	"slices"
	"sync/atomic"
)

// Growing is a list that any goroutine may read without a lock, while one at a time adds to it.
// The zero value is empty.
type Growing[T any] struct{ items atomic.Pointer[[]T] }

// All returns the present items. The caller must not change them.
func (g *Growing[T]) All() []T {
	if items := g.items.Load(); items != nil {
		return *items
	}
	return nil
}

// Insert adds an item before the one at index i.
func (g *Growing[T]) Insert(i int, item T) {
	g.items.Store(new(slices.Insert(slices.Clone(g.All()), i, item)))
}

// Append adds an item at the end.
func (g *Growing[T]) Append(item T) { g.Insert(len(g.All()), item) }
