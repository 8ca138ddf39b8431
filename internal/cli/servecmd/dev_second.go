package servecmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/parse"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
)

// secondListener is the name of the listener of --advertise-second.
const secondListener = "SECOND"

// checkSecond parses --advertise-second. It must run once the brokers and their first addresses are known.
func (d *dev) checkSecond() error {
	n := &d.network
	if n.secondText == "" {
		return nil
	}
	if err := d.parseSecond(); err != nil {
		return cmdutil.UsageError("--advertise-second %s: %w", n.secondText, err)
	}
	return nil
}

func (d *dev) parseSecond() (err error) {
	n := &d.network
	host := n.secondText
	if _, isIP := parseIP(host); !isIP && strings.Contains(host, ":") {
		n.second, err = parse.Address(host, parse.NoDefaultPort)
		if err != nil || n.second.Port == 0 || n.second.Scheme != "" || strings.Contains(host, ",") {
			return errors.New("give one HOST, or one HOST:PORT with the first broker's port; the other brokers take the next ports")
		}
		host = n.second.Host
	}
	if n.second.Host, err = advertisedHost(host); err != nil {
		return err
	}
	first, last := n.second.Port, n.second.Port+d.brokers-1
	switch {
	case first == 0 && d.portBase != 0:
		return errors.New("with --port-base, also give the first broker's port, as in kafka:29092")
	case first == 0:
		return nil
	case last > 65535:
		return fmt.Errorf("the last broker would have port %d", last)
	case d.portBase != 0 && first <= d.portBase+d.brokers && last >= d.portBase:
		return fmt.Errorf("--port-base takes the ports %d to %d; each address needs a port of its own, so give another", d.portBase, d.portBase+d.brokers)
	case slices.ContainsFunc(n.brokers, func(e parse.Endpoint) bool { return e.Host == n.second.Host && first <= e.Port && e.Port <= last }):
		return errors.New("--advertise has one of these addresses too; give another host or port")
	}
	return nil
}

// secondOf returns the second address of the ith broker, counting from 1. Port 0 is a free one.
func (n *devNetwork) secondOf(i int) parse.Endpoint {
	e := n.second
	if e.Port != 0 {
		e.Port += i - 1
	}
	return e
}
