package wire

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
)

const (
	wrongPlain = "Authentication failed: Invalid username or password"
	wrongSCRAM = "Authentication failed during authentication due to invalid credentials with SASL mechanism SCRAM-SHA-256"
	badToken   = `{"status":"invalid_token"}`
	mechanisms = "[PLAIN SCRAM-SHA-256 OAUTHBEARER]"
)

func TestLogins(t *testing.T) {
	as := func(mechanism, user, secret string) ClientSecurity {
		return ClientSecurity{SASL: password(mechanism, user, secret)}
	}
	try(t, []attempt{
		{"L-001 PLAIN", withSASL(0), as(sasl.Plain, "alice", "alice-pw"), "as <User:alice>", "", ""},
		{"L-002 wrong password", withSASL(0), as(sasl.Plain, "alice", "bob-pw"), wrongPlain, "", "wrong password"},
		{"L-003 unknown user", withSASL(0), as(sasl.Plain, "eve", "alice-pw"), wrongPlain, "", "unknown user"},
		{"L-007 not enabled", withSASL(0), as(sasl.SCRAMSHA512, "carol", "carol-pw"), "use PLAIN or", "UNSUPPORTED_SASL_MECHANISM", "not enabled"},
		{"SCRAM", withSASL(0), as(sasl.SCRAMSHA256, "carol", "carol-pw"), "as <User:carol>", "", ""},
		{"L-009 no credential", withSASL(0), as(sasl.SCRAMSHA256, "alice", "alice-pw"), wrongSCRAM, "", "no credential"},
		{"L-009 wrong password", withSASL(0), as(sasl.SCRAMSHA256, "carol", "bob-pw"), wrongSCRAM, "", "wrong password"},
		{"L-016 token", withSASL(0), ClientSecurity{SASL: token("dan", "600")}, "as <User:dan>", "", ""},
		{"L-017 bad token", withSASL(0), ClientSecurity{SASL: token("dan", "-1")}, badToken, "", "token's times"},
		{"L-019 no SASL", withSASL(0), ClientSecurity{}, "error", "", "without SASL"},
		{"L-023 PLAINTEXT port", &ServerSecurity{}, as(sasl.Plain, "alice", "alice-pw"), "does not use SASL", "ILLEGAL_SASL_STATE", ""},
	})
}

// dialogue sends single requests, on the clock of a synctest bubble.
type dialogue struct {
	*locked
	c *Conn
}

const failureDelay = 100 * time.Millisecond

func talk(t *testing.T, name string, security *ServerSecurity, f func(dialogue)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			security.FailureDelay = failureDelay
			l := lock(t, newPipes(), security)
			f(dialogue{l, must(l.dial(nil))})
		})
	})
}

func (d dialogue) say(req kmsg.Request, want string) {
	d.t.Helper()
	resp, err := d.c.Request(d.t.Context(), req)
	got := fmt.Sprint(err)
	switch r := resp.(type) {
	case *kmsg.SASLHandshakeResponse:
		got = fmt.Sprint(r.ErrorCode, r.SupportedMechanisms)
	case *kmsg.SASLAuthenticateResponse:
		got = fmt.Sprintf("%d|%s|%s|%d", r.ErrorCode, *r.ErrorMessage, r.SASLAuthBytes, r.SessionLifetimeMillis)
	case *kmsg.ApiVersionsResponse:
		got = fmt.Sprint(r.ErrorCode)
	case *kmsg.MetadataResponse:
		got = *r.ClusterID
	}
	if disconnected(err) {
		got = "closed"
	}
	if got != want {
		d.t.Fatalf("%T: got %q, want %q", req, got, want)
	}
}

func choose(mechanism string) kmsg.Request {
	return &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: mechanism}
}

func prove(message string) kmsg.Request {
	return &kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: []byte(message)}
}

func (d dialogue) login(mechanism, message, want string) {
	d.t.Helper()
	d.say(choose(mechanism), "0 "+mechanisms)
	d.say(prove(message), want)
}

// refused expects an answer after the failure delay, and then the end of the connection.
func (d dialogue) refused(req kmsg.Request, want string) {
	d.t.Helper()
	start := time.Now()
	d.say(req, want)
	synctest.Wait()
	if took, open := time.Since(start), d.server.Connections(); took != failureDelay || open != 0 || d.Failed.Load() != 1 {
		d.t.Errorf("after %v: %d connections, %d failures", took, open, d.Failed.Load())
	}
}

func (d dialogue) bearer(seconds string) string {
	_, message, err := token("dan", seconds).Authenticate(d.t.Context(), "")
	return string(must(message, err))
}

func TestSASLMessages(t *testing.T) {
	for _, c := range [][4]string{
		{"L-002 delay", sasl.Plain, alice + "x", wrongPlain},
		{"L-004 no password", sasl.Plain, "\x00alice\x00", "Authentication failed: password not specified"},
		{"L-004 no user", sasl.Plain, "\x00\x00alice-pw", "Authentication failed: username not specified"},
		{"L-005 other id", sasl.Plain, "bob" + alice, "Authentication failed: Client requested an authorization id that is different from username"},
		{"L-006 two parts", sasl.Plain, alice[1:], "Invalid SASL/PLAIN response: expected 3 tokens, got 2"},
		{"L-009 first step", sasl.SCRAMSHA256, "n,,n=eve,r=abc", wrongSCRAM},
		{"L-014 delegation token", sasl.SCRAMSHA256, "n,,n=carol,r=abc,tokenauth=true", wrongSCRAM},
		{"L-015 channel binding", sasl.SCRAMSHA256, "y,,n=carol,r=abc", wrongSCRAM},
	} {
		talk(t, c[0], withSASL(0), func(d dialogue) {
			d.say(choose(c[1]), "0 "+mechanisms)
			d.refused(prove(c[2]), "58|"+c[3]+"||0")
		})
	}
	talk(t, "L-001 L-005 own id", withSASL(0), func(d dialogue) {
		d.login(sasl.Plain, "alice"+alice, "0|||0")
		d.say(choose(sasl.Plain), "34 []")
		d.say(prove("\x00bob\x00bob-pw"), "34|SaslAuthenticate request received after successful authentication||0")
		d.say(metadata(9), "User:alice")
	})
	for limit, want := range map[time.Duration]string{0: "60000", time.Hour: "60000", time.Second: "1000"} {
		talk(t, "L-016 lifetime", withSASL(limit), func(d dialogue) { d.login(sasl.OAuthBearer, d.bearer("60"), "0|||"+want) })
	}
	talk(t, "L-017 expired", withSASL(0), func(d dialogue) {
		message := d.bearer("1")
		time.Sleep(time.Second)
		d.login(sasl.OAuthBearer, message, "0||"+badToken+"|0")
		d.refused(prove("\x01"), "58|"+badToken+"||0")
	})
}

func TestSASLOrder(t *testing.T) {
	versions := &kmsg.ApiVersionsRequest{}
	talk(t, "L-007 not enabled", withSASL(0), func(d dialogue) { d.refused(choose(sasl.SCRAMSHA512), "33 "+mechanisms) })
	talk(t, "L-008 lower case", withSASL(0), func(d dialogue) { d.refused(choose("plain"), "33 "+mechanisms) })
	talk(t, "L-019 no handshake", withSASL(0), func(d dialogue) {
		d.say(versions, "0")
		d.refused(metadata(9), "closed")
	})
	talk(t, "L-020 token first", withSASL(0), func(d dialogue) { d.refused(prove(alice), "closed") })
	talk(t, "L-021 second handshake", withSASL(0), func(d dialogue) {
		d.say(choose(sasl.Plain), "0 "+mechanisms)
		d.refused(choose(sasl.Plain), "34 []")
	})
	talk(t, "request inside an exchange", withSASL(0), func(d dialogue) {
		d.say(choose(sasl.SCRAMSHA256), "0 "+mechanisms)
		must(d.c.Request(d.t.Context(), prove("n,,n=carol,r=abc")))
		d.refused(metadata(9), "closed")
	})
	talk(t, "L-022 ApiVersions", withSASL(0), func(d dialogue) {
		must(d.c.apiVersions(d.t.Context(), 9))
		if d.c.Served() != 2 {
			d.t.Errorf("asked %d times", d.c.Served())
		}
		d.refused(versions, "closed")
	})
	talk(t, "L-023 connection lives", &ServerSecurity{}, func(d dialogue) {
		d.say(choose(sasl.Plain), "34 []")
		d.say(metadata(9), "")
	})
	talk(t, "L-024 large frame", withSASL(0), func(d dialogue) {
		d.refused(prove(string(make([]byte, 600_000))), "closed")
		d.awaitLog("invalid receive size")
	})
	small := withSASL(0)
	small.MaxFrame = 100
	talk(t, "the size limit ends with the login", small, func(d dialogue) {
		contains(d.t, d.ask(&ClientSecurity{SASL: token("dan", "60")}), "error")
		d.login(sasl.Plain, alice, "0|||0")
		d.c.clientID = string(make([]byte, 200))
		d.say(metadata(9), "User:alice")
	})
}

func TestL018HandshakeV0(t *testing.T) {
	talk(t, "bytes", withSASL(0), func(d dialogue) {
		d.say(&kmsg.SASLHandshakeRequest{Mechanism: sasl.Plain}, "0 "+mechanisms)
		must(d.c.nc.Write(frame([]byte(alice))))
		contains(d.t, string(must(io.ReadAll(io.LimitReader(d.c.br, 4)))), "\x00\x00\x00\x00")
		d.say(metadata(9), "User:alice")
	})
	old := lock(t, loopback(), withSASL(0), offer(keySASLHandshake, 0, 0))
	for mechanism, user := range map[string]string{sasl.Plain: "alice", sasl.SCRAMSHA256: "carol"} {
		right := &ClientSecurity{SASL: password(mechanism, user, user+"-pw")}
		contains(t, old.ask(right), "as <User:"+user)
		contains(t, old.askWithFranz(right), "as <User:"+user)
		contains(t, old.ask(&ClientSecurity{SASL: password(mechanism, user, "bob-pw")}), "wrong credentials")
	}
}

func TestClientVerifiesTheSCRAMServer(t *testing.T) {
	s := withSASL(0)
	s.SCRAMUsers = func(string, string) string { return strings.Replace(carol, "server_key=o", "server_key=p", 1) }
	contains(t, lock(t, loopback(), s).ask(&ClientSecurity{SASL: password(sasl.SCRAMSHA256, "carol", "carol-pw")}), "cannot be verified")
}

// scripted is a connection whose peer sends fixed bytes and ignores what it receives.
type scripted struct {
	net.TCPConn // its methods fail without effect
	input       io.Reader
}

func (s *scripted) Read(b []byte) (int, error)  { return s.input.Read(b) }
func (s *scripted) Write(b []byte) (int, error) { return len(b), nil }
func (s *scripted) LocalAddr() net.Addr         { return &net.TCPAddr{} }
func (s *scripted) RemoteAddr() net.Addr        { return &net.TCPAddr{} }

func framed(requests ...kmsg.Request) (frames []byte) {
	for _, r := range requests {
		frames = append(frames, kmsg.NewRequestFormatter().AppendRequest(nil, r, 1)...)
	}
	return frames
}

// No input reaches the handler unless it contains a password or a token.
func FuzzUnauthenticated(f *testing.F) {
	_, bearer, _ := token("dan", "3600").Authenticate(f.Context(), "")
	f.Add(framed(&kmsg.ApiVersionsRequest{}, choose(sasl.Plain), prove(alice), metadata(9), choose(sasl.Plain), prove(alice)))
	f.Add(framed(choose(sasl.Plain), prove("\x00alice\x00wrong"), metadata(9)))
	f.Add(framed(choose(sasl.SCRAMSHA256), prove("n,a=carol,n=carol,r=abc,x=y"), prove("c=biws,r=abc,p=AAAA"), metadata(9)))
	f.Add(framed(choose(sasl.OAuthBearer), prove(string(bearer)), metadata(9)))
	f.Add(append(framed(&kmsg.SASLHandshakeRequest{Mechanism: sasl.Plain}), frame([]byte(alice))...))
	f.Add([]byte{0x16, 3, 1, 0, 0})
	f.Add(framed(metadata(9)))
	for key := range int16(kmsg.MaxKey + 2) {
		f.Add(append(framed(choose(sasl.Plain)), frame([]byte{0, byte(key), 0, 1, 0, 0, 0, 1})...))
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		s := Serve(newPipes(), HandlerFunc(func(ctx context.Context, r *Request) {
			user, named := strings.CutPrefix(r.Principal, "User:")
			if !named || !bytes.Contains(input, []byte(user+"-pw")) && !bytes.Contains(input, []byte("\x01auth=")) {
				t.Errorf("a request of %q reached the handler", r.Principal)
			}
			whoAmI(ctx, r)
		}), ServerOptions{Table: served, Security: withSASL(time.Hour)})
		defer s.Close()
		s.newPeer(struct{ net.Conn }{&scripted{input: bytes.NewReader(input)}}).serve(t.Context()) // hides TCPConn's writev
	})
}
