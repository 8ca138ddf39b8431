package adminport

import (
	"errors"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
)

var errForeignHost = errors.New("the name in the Host header may be a website's; use localhost or an IP address, or give dev --allow-host NAME")

// checkHost keeps a website from using the port by making its own name resolve to this machine. It cannot go by the
// User-Agent, which a page can change.
func checkHost(sources cluster.AdminSources, r *http.Request) error {
	if sources.Security != nil { // no website gets past TLS with client certificates
		return nil
	}
	host := (&url.URL{Host: r.Host}).Hostname()
	same := func(name string) bool {
		return strings.EqualFold(strings.TrimSuffix(name, "."), strings.TrimSuffix(host, "."))
	}
	machine, _ := os.Hostname() // without it, the other names still work
	if noWebsiteOwns(host) || same(machine) || same(sources.PublishedAs) || slices.ContainsFunc(sources.Hosts, same) {
		return nil
	}
	return errForeignHost
}

// noWebsiteOwns reports whether a host is an IP address, or a name that nobody can register.
func noWebsiteOwns(host string) bool {
	if _, err := netip.ParseAddr(host); err == nil || !strings.Contains(host, ".") {
		return true
	}
	labels := strings.Split(strings.TrimSuffix(strings.ToLower(host), "."), ".")
	return slices.Contains([]string{"localhost", "local", "internal", "svc"}, labels[len(labels)-1])
}
