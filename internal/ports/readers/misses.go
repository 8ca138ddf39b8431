package readers

import "slices"

// Miss is a client's request for the metadata of a topic that did not exist. A consumer may not ask again for minutes.
type Miss struct{ ClientID, Topic string }

// maxMisses bounds the memory that clients can take, since they choose both names.
const maxMisses = 100

// Missed notes a miss, and forgets the oldest if there are too many.
func (s *Set) Missed(m Miss) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Contains(s.misses, m) {
		return
	}
	if len(s.misses) == maxMisses {
		s.misses = slices.Delete(s.misses, 0, 1)
	}
	s.misses = append(s.misses, m)
}

// Misses returns the latest misses, also of topics that have been created since.
func (s *Set) Misses() []Miss {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.misses)
}
