package wire

import "net"

type privateServerOptions struct {
	// Frozen returns nil, or a channel until whose closing the server reads and answers nothing. It still
	// accepts connections, as the kernel does for a process that stands still. Frozen may be nil.
	Frozen func() <-chan struct{}
	// RefusesNewGroups declares that the handler refuses every version of ConsumerGroupHeartbeat; see peer.offers.
	RefusesNewGroups bool
}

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
