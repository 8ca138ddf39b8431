package requestfault

// Reset ends all faults, and forgets them, their hits and the brokers, which must have ended.
func (s *Set) Reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.history {
		f.cleared = true // ends the waits for its hits
	}
	s.wake()
	s.faults, s.history, s.gaps, s.brokers = nil, nil, nil, nil
	s.noteAny()
}
