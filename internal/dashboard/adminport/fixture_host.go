package adminport

import (
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
)

// checksHost reports whether the route for records refuses foreign names. A published port may be reached under any
// name, and no website gets past TLS with client certificates.
func checksHost(sources cluster.AdminSources) bool {
	return sources.PublishedAs == "" && sources.Security == nil
}

// checkHost keeps a website from reading records by making its own name resolve to loopback. The dashboard's guard
// does not suffice, since it goes by the User-Agent, which a page can change.
func (f testCluster) checkHost(r *http.Request) error {
	host := strings.ToLower(hostOf(r.Host))
	if !f.checksHost || noWebsiteOwns(host) || slices.Contains(f.ownNames(), strings.TrimSuffix(host, ".")) {
		return nil
	}
	return refuse(http.StatusForbidden, "the name in the Host header may be a website's, so no records are served; use localhost or an IP address")
}

// noWebsiteOwns reports whether a host is an IP address, or a name that nobody can register.
func noWebsiteOwns(host string) bool {
	if _, err := netip.ParseAddr(host); err == nil || !strings.Contains(host, ".") {
		return true
	}
	labels := strings.Split(strings.TrimSuffix(host, "."), ".")
	return slices.Contains([]string{"localhost", "local", "internal"}, labels[len(labels)-1])
}

// ownNames returns the machine's name and those that the brokers advertise, in lower case and without a final dot.
func (f testCluster) ownNames() (names []string) {
	add := func(name string) { names = append(names, strings.TrimSuffix(strings.ToLower(name), ".")) }
	if machine, err := os.Hostname(); err == nil {
		add(machine)
	}
	for _, servers := range f.Listeners() {
		for address := range strings.SplitSeq(servers, ",") {
			add(hostOf(address))
		}
	}
	return names
}

// hostOf returns the host of HOST or HOST:PORT.
func hostOf(address string) string { return (&url.URL{Host: address}).Hostname() }
