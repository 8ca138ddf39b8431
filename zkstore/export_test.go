package zkstore

import "time"

// SetCloseTimeout replaces the time limit of Close, for tests that must not reach it.
func (s *Session) SetCloseTimeout(d time.Duration) { s.closeTimeout = d }
