package wire

// Used returns the number of bytes currently reserved.
func (r *Room) Used() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.used
}

// Served returns how many requests were answered on this connection.
func (c *Conn) Served() int { return c.served }
