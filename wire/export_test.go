package wire

// Served returns how many requests were answered on this connection.
func (c *Conn) Served() int { return c.served }
