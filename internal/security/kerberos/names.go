package kerberos

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/types"

	"github.com/zkcontroller/zkcontroller/internal/security/jaas"
)

// principal is NAME@REALM, where slashes separate the parts of NAME.
type principal struct{ name, realm string }

func parsePrincipal(s string) principal {
	if at := strings.LastIndexByte(s, '@'); at >= 0 {
		return principal{s[:at], s[at+1:]}
	}
	return principal{name: s}
}

// granting returns the ticket-granting service of a realm, as the realm issuer knows it.
func granting(realm, issuer string) principal { return principal{"krbtgt/" + realm, issuer} }

func (p principal) String() string { return p.name + "@" + p.realm }

func (p principal) encoded() types.PrincipalName {
	return types.NewPrincipalName(nametype.KRB_NT_PRINCIPAL, p.name)
}

// asService encodes a server's name. MIT's KDC gives referrals only for the type of a host's service.
func (p principal) asService() types.PrincipalName {
	name := p.encoded()
	if name.NameString[0] == "krbtgt" {
		name.NameType = nametype.KRB_NT_SRV_INST
	} else if len(name.NameString) == 2 {
		name.NameType = nametype.KRB_NT_SRV_HST
	}
	return name
}

// resolver is the part of net.Resolver that we use.
type resolver interface {
	LookupHost(ctx context.Context, host string) ([]string, error)
	LookupAddr(ctx context.Context, ip string) ([]string, error)
	LookupSRV(ctx context.Context, service, proto, name string) (string, []*net.SRV, error)
}

// BrokerName returns the argument of [Client.Mechanism] for brokers with a service name.
func (c *Client) BrokerName(service string) func(ctx context.Context, address string) (string, error) {
	return func(ctx context.Context, address string) (string, error) {
		return service + "/" + c.hostName(ctx, address, false), nil
	}
}

// ZooKeeperName returns the argument of [Client.Mechanism] for ZooKeeper servers, following the
// system properties of ZooKeeper's client in javaFlags.
func (c *Client) ZooKeeperName(javaFlags string) func(ctx context.Context, address string) (string, error) {
	property := func(name string) string { return jaas.Property(javaFlags, "zookeeper."+name) }
	return func(ctx context.Context, address string) (string, error) {
		name := property("server.principal")
		if name == "" {
			canonical := !strings.EqualFold(property("sasl.client.canonicalize.hostname"), "false")
			name = cmp.Or(property("sasl.client.username"), "zookeeper") + "/" + c.hostName(ctx, address, canonical)
		}
		if realm := property("server.realm"); realm != "" && !strings.Contains(name, "@") {
			name += "@" + realm
		}
		return name, nil
	}
}

// hostName returns the host of an address as Java puts it into a principal. An IP address is
// looked up in reverse, and so is a name if canonical is set. A short name only gains its domain.
// If the look-up fails, the host stays as written.
func (c *Client) hostName(ctx context.Context, address string, canonical bool) string {
	normal := func(name string) string { return strings.ToLower(strings.TrimSuffix(name, ".")) }
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = address
	}
	host = normal(host)
	canonical = canonical || net.ParseIP(host) != nil
	if !canonical && (strings.Contains(host, ".") || !c.conf.enabled("dns_canonicalize_hostname")) {
		return host
	}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	ips, _ := c.dns.LookupHost(ctx, host)
	if len(ips) == 0 {
		return host
	}
	ip := ips[max(0, slices.IndexFunc(ips, func(ip string) bool { return !strings.Contains(ip, ":") }))] // Java prefers IPv4
	names, _ := c.dns.LookupAddr(ctx, ip)
	if len(names) == 0 || !canonical && !strings.HasPrefix(normal(names[0]), host+".") {
		return host
	}
	// Whoever owns an address can claim any name for it, so the name must lead back.
	if back, _ := c.dns.LookupHost(ctx, names[0]); !slices.Contains(back, ip) {
		return host
	}
	return normal(names[0])
}
