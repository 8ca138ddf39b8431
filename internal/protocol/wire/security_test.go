package wire

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
)

// carol is what Kafka 3.9.1 stored for the password carol-pw.
const carol = "salt=aWloMGw0ODBsdDUwdWJuYXR6Mjh3bzdrMg==,stored_key=IvtQeJcf6+dU1GOOkn7+H3iVUuE1GTESZMu2PJuyMAg=," +
	"server_key=oA6mChH4qkDYq+behbsd/HGOhw+pQw593ux8+OpFA0E=,iterations=4096"

const alice = "\x00alice\x00alice-pw"

// withSASL admits alice and bob with PLAIN, carol with SCRAM-SHA-256, and tokens.
func withSASL(lifetime time.Duration) *ServerSecurity {
	return &ServerSecurity{
		Mechanisms: []sasl.Mechanism{
			{Name: sasl.Plain, MaxLifetime: lifetime, Passwords: sasl.NewPasswords(map[string]string{"alice": "alice-pw", "bob": "bob-pw"})},
			{Name: sasl.SCRAMSHA256, MaxLifetime: lifetime},
			{Name: sasl.OAuthBearer, MaxLifetime: lifetime},
		},
		SCRAMUsers: func(_, user string) string { return map[string]string{"carol": carol}[user] },
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func password(mechanism, user, password string) *sasl.Login {
	return must(sasl.PasswordLogin(mechanism, user, password))
}

func token(user, seconds string) *sasl.Login {
	return must(sasl.TokenLogin(map[string]string{"unsecuredLoginStringClaim_sub": user, "unsecuredLoginLifetimeSeconds": seconds}))
}

// whoAmI answers Metadata with the principal as the cluster id.
func whoAmI(_ context.Context, r *Request) { r.Reply(&kmsg.MetadataResponse{ClusterID: &r.Principal}) }

// locked is a server with security that runs whoAmI.
type locked struct {
	*AuthCounters
	t      *testing.T
	server *Server
	lines  chan string
	dialer func(context.Context, string, string) (net.Conn, error)
}

func lock(t *testing.T, ln net.Listener, security *ServerSecurity, more ...APIVersion) *locked {
	l := &locked{AuthCounters: new(AuthCounters), t: t, lines: make(chan string, maxFaults)}
	if p, ok := ln.(*pipes); ok {
		l.dialer = func(context.Context, string, string) (net.Conn, error) { return p.dial(), nil }
	}
	if security != nil {
		security.Counters = l.AuthCounters
	}
	log := logrus.New()
	log.SetOutput(l)
	l.server = Serve(ln, HandlerFunc(whoAmI), ServerOptions{Table: append(more, served...), Security: security, Log: log, ReadTimeout: time.Minute})
	t.Cleanup(l.server.Close)
	return l
}

func loopback() net.Listener { return must(net.Listen("tcp", "127.0.0.1:0")) }

// Write receives the server's log.
func (l *locked) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "-pw") {
		l.t.Errorf("a password was logged: %s", line)
	}
	l.lines <- string(line)
	return len(line), nil
}

func (l *locked) awaitLog(want string) {
	l.t.Helper()
	for {
		select {
		case line := <-l.lines:
			if l.t.Log(line); strings.Contains(line, want) {
				return
			}
		case <-time.After(time.Minute):
			l.t.Fatalf("%q was not logged", want)
		}
	}
}

func (l *locked) dial(security *ClientSecurity) (*Conn, error) {
	c, err := Dial(l.t.Context(), l.server.Addr().String(), DialOptions{Security: security, Dialer: l.dialer})
	if err == nil {
		l.t.Cleanup(func() { c.Close() })
	}
	return c, err
}

// outcome returns "as <PRINCIPAL>" or "error: …".
func outcome(resp kmsg.Response, err error) string {
	if err != nil {
		return "error: " + err.Error()
	}
	return fmt.Sprintf("as <%s>", *resp.(*kmsg.MetadataResponse).ClusterID)
}

func (l *locked) ask(security *ClientSecurity) string {
	c, err := l.dial(security)
	if err != nil {
		return outcome(nil, err)
	}
	return outcome(c.Request(l.t.Context(), metadata(9)))
}

func (l *locked) askWithFranz(security *ClientSecurity) string {
	opts := []kgo.Opt{kgo.SeedBrokers(l.server.Addr().String()), kgo.RequestRetries(0), kgo.DisableClientMetrics(),
		kgo.DialTimeout(time.Minute), kgo.RequestTimeoutOverhead(time.Minute), kgo.ConnIdleTimeout(time.Minute)}
	if security.TLS != nil {
		opts = append(opts, kgo.DialTLSConfig(security.TLS))
	}
	if security.SASL != nil {
		opts = append(opts, kgo.SASL(security.SASL))
	}
	client := must(kgo.NewClient(opts...))
	defer client.Close()
	return outcome(client.SeedBrokers()[0].Request(l.t.Context(), metadata(9)))
}

func contains(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) || strings.Contains(got, "-pw") {
		t.Errorf("got %q, want %q and no password", got, want)
	}
}

// attempt is a login, and what Dial, franz-go and the server's log say about it.
type attempt struct {
	name             string
	server           *ServerSecurity
	client           ClientSecurity
	ours, franz, log string // franz defaults to ours
}

func try(t *testing.T, attempts []attempt) {
	for _, a := range attempts {
		t.Run(a.name, func(t *testing.T) {
			l := lock(t, loopback(), a.server)
			contains(t, l.ask(&a.client), a.ours)
			if a.log != "" {
				l.awaitLog(a.log)
			}
			if good, bad := l.Successful.Load(), l.Failed.Load(); a.server != nil && ((good == 1) != strings.HasPrefix(a.ours, "as <") || a.log != "" && bad != 1) {
				t.Errorf("%d successes and %d failures were counted", good, bad)
			}
			contains(t, l.askWithFranz(&a.client), cmp.Or(a.franz, a.ours))
			contains(t, fmt.Sprintf("%+v %#v", a.server, a.client.SASL), "")
		})
	}
}
