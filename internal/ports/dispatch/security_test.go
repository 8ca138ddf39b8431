package dispatch

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestSecuredBroker(t *testing.T) {
	ca := certtest.NewAuthority(t)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := wire.Serve(ln, wire.HandlerFunc(func(_ context.Context, r *wire.Request) { r.ReplyControl(success(r.Control)) }),
		wire.ServerOptions{Table: table(7, 8, 4), Security: &wire.ServerSecurity{TLS: ca.Config(ca.Issue(t, "broker")),
			Mechanisms: []sasl.Mechanism{{Name: sasl.Plain, Passwords: sasl.NewPasswords(map[string]string{"admin": "right"})}}}})
	defer server.Close()
	s := &sink{broker: kafka.Broker{ID: 1, Endpoints: []kafka.Endpoint{
		{Listener: "SASL_SSL", Protocol: kafka.SASLSSL, Host: "127.0.0.1", Port: int32(ln.Addr().(*net.TCPAddr).Port)}}}}
	client := func(ca *certtest.Authority, password string) *wire.ClientSecurity {
		login, _ := sasl.PasswordLogin(sasl.Plain, "admin", password)
		return &wire.ClientSecurity{TLS: ca.Config(), SASL: login}
	}
	_, q := sendTwo(t, s, Options{Security: client(ca, "right")})
	q.take(t)
	q.take(t)

	// A refusal is logged once, even if it follows an outage.
	for want, security := range map[string]*wire.ClientSecurity{
		`refused the PLAIN login of "admin"`:       client(ca, "wrong"),
		"unknown authority":                        client(certtest.NewAuthority(t), "right"),
		"uses SASL_SSL, this controller PLAINTEXT": nil,
	} {
		log, hook := test.NewNullLogger()
		dials, often := 0, make(chan struct{})
		d, _ := sendTwo(t, s, Options{Security: security, Log: log, Dialer: func(ctx context.Context, network, addr string) (net.Conn, error) {
			if dials++; dials <= 2 && security != nil {
				return nil, io.ErrNoProgress
			} else if dials == 6 {
				close(often)
			}
			return new(net.Dialer).DialContext(ctx, network, addr)
		}})
		receive(t, "the sixth connection", often)
		mustClose(t, d)
		var said string
		for _, e := range hook.AllEntries() {
			said += fmt.Sprintln(e.Message, e.Data["error"])
		}
		if strings.Count(said, want) != 1 {
			t.Errorf("want %q once in:\n%s", want, said)
		}
	}
}
