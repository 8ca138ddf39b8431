package monitoring

import (
	"net"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
)

// AdminPort serves metrics, probes and fault injection at a HOST:PORT. Callers pass it in so that no node depends on
// Prometheus. S is the AdminSources of the node's package.
type AdminPort[S any] func(address string, sources S, log logrus.FieldLogger) (at net.Addr, stop func(), err error)

// Open starts the admin port unless address is empty. The returned stop is never nil.
func (a AdminPort[S]) Open(address string, sources S, log logrus.FieldLogger) (at net.Addr, stop func(), err error) {
	if address == "" {
		return nil, func() {}, nil
	}
	if a == nil {
		return nil, func() {}, errkind.Usage.Errorf("an admin address is set, but no admin server was provided")
	}
	at, stop, err = a(address, sources, log)
	if stop == nil {
		stop = func() {}
	}
	return at, stop, err
}
