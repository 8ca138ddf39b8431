package servecmd

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/node/devsecurity"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/node/nodesecurity"
)

// readListeners finds the secured listeners that a fixture's keys name, if any.
func (d *dev) readListeners(c *config.Config) (err error) {
	if !d.fixture {
		return nil
	}
	if d.listeners, err = givenKeys(c).Listeners(); err != nil {
		return errkind.Usage.Wrap(err)
	}
	if d.listeners == nil {
		return nil
	}
	switch key, hasSecond := c.Lookup(d.listeners.Key), d.network.secondText != ""; {
	case d.secure:
		return key.Refuse("--secure makes its own listeners, certificates and users", "remove that flag, or the keys about listeners")
	case d.kraft:
		return key.Refuse("the KRaft controller of --kraft-migration has no TLS or SASL", "remove that flag, or the secured listeners")
	case hasSecond && !d.listeners.HasPlain:
		return key.Refuse("all of these are secured, but --advertise-second would add a plain one", "remove that flag, or name a plain listener too")
	case hasSecond && slices.Contains(d.listeners.Names, secondListener):
		return key.Refuse("--advertise-second adds a listener named "+secondListener, "remove that flag, or rename yours")
	}
	return nil
}

// loadListeners returns the security settings of the listeners that readListeners has found.
func (d *dev) loadListeners(c *config.Config) (*nodesecurity.Settings, error) {
	s, err := loadSecurity(c, d.listeners.Source())
	if err != nil || d.network.host == "" { // --advertise names a file that is not read yet
		return s, err
	}
	s.Warnings = append(s.Warnings, d.listeners.CertificateWarnings(s, d.network.host)...)
	return s, nil
}

// checkListenerPorts makes sure that each listener can have an address. It must run once --advertise is known.
func (d *dev) checkListenerPorts() error {
	if d.listeners == nil {
		return nil
	}
	further := len(d.listeners.Names) - 1
	switch last := d.portBase + d.brokers + further*d.portStep(); {
	case further > 0 && d.network.brokers != nil:
		return cmdutil.UsageError("--advertise %s: each broker has a port for each listener; give only a HOST, and publish the ports under their own numbers", d.network.advertiseText)
	case last > 65535:
		return cmdutil.UsageError("--port-base %d: the last listener of broker %d would have port %d", d.portBase, d.brokers, last)
	}
	return nil
}

// portStep returns the distance between the ports of a broker, or 0 if all but the first are free ones.
func (d *dev) portStep() int {
	if d.portBase == 0 {
		return 0
	}
	return devsecurity.PortStep
}
