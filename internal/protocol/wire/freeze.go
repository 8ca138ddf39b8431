package wire

import "net"

// awaitThaw waits while the server is frozen. It fails if the server closes meanwhile.
func (s *Server) awaitThaw() error {
	for s.frozen != nil {
		thawed := s.frozen()
		if thawed == nil {
			break
		}
		select {
		case <-thawed:
		case <-s.closing:
			return net.ErrClosed
		}
	}
	return nil
}
