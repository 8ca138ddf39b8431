package servecmd

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/parse"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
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
	case len(d.ports) != d.brokers:
		return cmdutil.UsageError("--ports has %s for %s; give one for each, or 0 for a free one", humanize.Counted(len(d.ports), "port"), humanize.Counted(d.brokers, "broker"))
	}
	for i, port := range d.ports {
		if port < 0 || port > 65535 {
			return cmdutil.UsageError("--ports: %d is no port; give 1 to 65535, or 0 for a free one", port)
		}
		if port != 0 && slices.Contains(d.ports[:i], port) {
			return cmdutil.UsageError("--ports: %d appears twice; give each broker its own port", port)
		}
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
