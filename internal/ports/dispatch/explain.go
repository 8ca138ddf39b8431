package dispatch

import (
	"errors"
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/security/tlsconn"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// failureCause returns the cause if TLS or SASL was refused, or perhaps the request's size,
// and otherwise "".
func failureCause(err error) string {
	if _, ok := errors.AsType[*sizeError](err); ok {
		return "size"
	}
	if e, ok := errors.AsType[*wire.AuthError](err); ok {
		return e.Cause
	}
	if e, ok := errors.AsType[*tlsconn.Error](err); ok {
		return e.Cause
	}
	return ""
}

// explain adds the likely cause and its remedy if a broker closed a new connection.
func (c *channel) explain(err error) error {
	if cause := failureCause(err); !closed(err) || cause != "" && cause != "size" {
		return err
	}
	ours := c.d.o.Security.Protocol()
	if e, ok := c.d.endpoint(c.target()); ok && e.Protocol != ours {
		return fmt.Errorf("%w: the broker's listener uses %s, this controller %s: "+
			"give it the brokers' listener.security.protocol.map and their ssl.* and sasl.* keys", err, e.Protocol, ours)
	}
	if ours != kafka.Plaintext || isTooLarge(err) {
		return err
	}
	return fmt.Errorf("%w: the broker closed a new connection; unless it is shutting down, its port may expect TLS or SASL: "+
		"check control.plane.listener.name, inter.broker.listener.name and listener.security.protocol.map", err)
}
