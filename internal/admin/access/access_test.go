package access

import (
	"net"
	"net/netip"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/authorizer"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/security/acls"
)

// The rules are tested on both ports, in brokerport/authorize*_test.go.

func TestRequestWithoutARuleIsRefused(t *testing.T) {
	a := authorizer.New(authorizer.Options{Policy: acls.Policy{SuperUsers: []string{acls.Anonymous}}})
	if _, err := Check(a, &wire.Request{Key: int16(kmsg.Vote), Kafka: kmsg.Vote.Request()}, Node{}); err == nil {
		t.Error("the request may be served")
	}
}

func TestHostsAreSpelledAsInJava(t *testing.T) {
	for addr, want := range map[string]string{
		"192.0.2.1:1": "192.0.2.1", "[::ffff:192.0.2.1]:1": "192.0.2.1", "[::1]:1": "0:0:0:0:0:0:0:1", "[2001:db8::a]:1": "2001:db8:0:0:0:0:0:a",
	} {
		if got := hostOf(net.TCPAddrFromAddrPort(netip.MustParseAddrPort(addr))); got != want {
			t.Errorf("%s: got %q, want %q", addr, got, want)
		}
	}
}
