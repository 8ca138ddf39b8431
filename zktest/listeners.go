package zktest

import (
	"cmp"
	"fmt"
	"os"

	"github.com/zkcontroller/zkcontroller/internal/node/nodesecurity"
	"github.com/zkcontroller/zkcontroller/internal/security/jaas"
)

// BootstrapServersOn is like [Cluster.BootstrapServers] for the listener of this name. It fails if there is none.
// See [Set] for how a [Fixture] gets secured listeners.
func (c *Cluster) BootstrapServersOn(listener string) (string, error) {
	servers, err := c.inside().BootstrapServersOn(listener)
	return servers, named(err)
}

// readListeners loads the secured listeners that a fixture's keys name, if any.
func (s *settings) readListeners() (err error) {
	if !s.fixture {
		return nil
	}
	if s.listeners, err = s.keys.Listeners(); err != nil || s.listeners == nil {
		return err
	}
	if s.secure {
		return fmt.Errorf("%s: Secure makes its own listeners, certificates and users; remove that option, or the keys about listeners", s.listeners.Key)
	}
	if s.kraft != nil {
		return fmt.Errorf("%s: the controller of KRaftMigration has no TLS or SASL; remove that option, or the secured listeners", s.listeners.Key)
	}
	src := s.listeners.Source()
	src.JAASFile = cmp.Or(s.keys[nodesecurity.JAASFileKey], jaas.Property(os.Getenv("KAFKA_OPTS"), jaas.FileProperty))
	if s.security, err = nodesecurity.Load(src); err != nil {
		return err
	}
	if !s.inMemory { // there the test's own dialer decides which name is checked
		s.security.Warnings = append(s.security.Warnings, s.listeners.CertificateWarnings(s.security, "127.0.0.1")...)
	}
	return nil
}
