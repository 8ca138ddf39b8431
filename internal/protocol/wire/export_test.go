package wire

// Served returns how many requests were answered on this connection.
func (c *Conn) Served() int { return c.served }

// Connections returns the number of open connections.
func (s *Server) Connections() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns)
}
