package brokerport

// MaxConnections returns how many connections one listener keeps open.
func (s Settings) MaxConnections() int { return int(s.number("max.connections")) }
