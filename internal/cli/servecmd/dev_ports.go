package servecmd

import (
	"github.com/zkcontroller/zkcontroller/internal/base/parse"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/node/fixture"
)

// checkPorts validates --ports. It must run once the number of brokers is known.
func (d *dev) checkPorts() error {
	switch {
	case d.ports == nil:
		return nil
	case d.portBase != 0:
		return cmdutil.UsageError("give --ports or --port-base, not both")
	case d.secure:
		return cmdutil.UsageError("--ports: with --secure each broker has several ports; give --port-base instead")
	}
	if err := fixture.CheckPorts("--ports", d.ports, d.brokers); err != nil {
		return cmdutil.UsageError("%w", err)
	}
	return nil
}

// brokerAddress returns what the nth broker advertises, counting from 1. Port 0 is a free one.
func (d *dev) brokerAddress(n int) parse.Endpoint {
	at := d.network.advertised(n, d.portBase)
	if d.ports != nil {
		at.Port = d.ports[n-1]
	}
	return at
}
