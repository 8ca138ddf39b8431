package zkserver

// slabChunk is how many records a slab allocates at once.
const slabChunk = 64

// slab allocates records numbered from 1; 0 means none. Its chunks never move, so a
// pointer to a record is valid until the record is released.
type slab[T any] struct {
	chunks []*[slabChunk]T
	free   []uint32 // released numbers
	next   uint32   // the highest number ever allocated
}

func (s *slab[T]) at(id uint32) *T { return &s.chunks[id/slabChunk][id%slabChunk] }

// alloc returns the number of a zeroed record.
func (s *slab[T]) alloc() uint32 {
	if n := len(s.free); n > 0 {
		id := s.free[n-1]
		s.free = s.free[:n-1]
		return id
	}
	s.next++
	if int(s.next/slabChunk) == len(s.chunks) {
		s.chunks = append(s.chunks, new([slabChunk]T))
	}
	return s.next
}

func (s *slab[T]) release(id uint32) {
	var zero T
	*s.at(id) = zero
	s.free = append(s.free, id)
}
