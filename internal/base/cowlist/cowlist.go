// Package cowlist has a copy-on-write list, for what is read often and grows rarely.
package cowlist

import (
	"slices"
	"sync/atomic"
)

// List may be read by any goroutine without a lock, while one at a time adds to it.
// The zero value is empty.
type List[T any] struct{ items atomic.Pointer[[]T] }

// All returns the present items. The caller must not change them.
func (l *List[T]) All() []T {
	if items := l.items.Load(); items != nil {
		return *items
	}
	return nil
}

// Insert adds an item before the one at index i.
func (l *List[T]) Insert(i int, item T) {
	l.items.Store(new(slices.Insert(slices.Clone(l.All()), i, item)))
}

// Append adds an item at the end.
func (l *List[T]) Append(item T) { l.Insert(len(l.All()), item) }

// Replace makes items, which the caller must not change afterwards, the whole list.
func (l *List[T]) Replace(items []T) { l.items.Store(&items) }
