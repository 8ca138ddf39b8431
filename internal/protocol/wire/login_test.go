package wire

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	franz "github.com/twmb/franz-go/pkg/sasl"

	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
)

// hasty is done as soon as it has made its second token, as GSSAPI is.
type hasty struct {
	franz.Mechanism
	franz.Session
	err error
}

func (h hasty) Authenticate(ctx context.Context, host string) (_ franz.Session, first []byte, err error) {
	h.Session, first, err = h.Mechanism.Authenticate(ctx, host)
	return h, first, errors.Join(err, h.err)
}

func (h hasty) Challenge(reply []byte) (bool, []byte, error) {
	_, last, err := h.Session.Challenge(reply)
	return true, last, err
}

func TestLastTokenIsSentAndAnswered(t *testing.T) {
	l := lock(t, loopback(), withSASL(0))
	dial := func(secret string, kdc error) (*Conn, error) {
		return l.dial(&ClientSecurity{SASL: sasl.NewLogin(hasty{Mechanism: password(sasl.SCRAMSHA256, "carol", secret), err: kdc}, "carol")})
	}
	resp, err := must(dial("carol-pw", nil)).Request(t.Context(), &kmsg.MetadataRequest{Version: 2})
	if err != nil || *resp.(*kmsg.MetadataResponse).ClusterID != "User:carol" {
		t.Errorf("%v, %v", resp, err)
	}
	if _, err := dial("bob-pw", nil); !errors.As(err, new(*AuthError)) {
		t.Errorf("a refusal of the last token: %v", err)
	}
	for _, unreachable := range []bool{false, true} {
		if _, err := dial("carol-pw", &sasl.LoginError{Unreachable: unreachable}); err == nil || errors.As(err, new(*AuthError)) == unreachable {
			t.Errorf("KDC unreachable: %v; got %#v", unreachable, err)
		}
	}
}

// numbered sends the tokens 1 and 3.
type numbered struct{}

func (numbered) Name() string { return sasl.GSSAPI }
func (n numbered) Authenticate(context.Context, string) (franz.Session, []byte, error) {
	return n, []byte("1"), nil
}
func (numbered) Challenge([]byte) (bool, []byte, error) { return true, []byte("3"), nil }

func TestLastRawTokenGetsNoAnswer(t *testing.T) {
	ours, theirs := net.Pipe()
	got := make(chan string)
	go func() {
		tokens := make([]byte, 10)
		io.ReadFull(theirs, tokens[:5])
		theirs.Write([]byte("\x00\x00\x00\x012"))
		io.ReadFull(theirs, tokens[5:])
		theirs.Close()
		got <- string(tokens)
	}()
	c := &Conn{stream: newStream(ours), options: DialOptions{Security: &ClientSecurity{SASL: sasl.NewLogin(numbered{}, "kafka/h@R")}}}
	err := c.login(t.Context(), rawTokens)
	c.Close()
	if tokens := <-got; err != nil || tokens != "\x00\x00\x00\x011\x00\x00\x00\x013" {
		t.Errorf("%q, %v", tokens, err)
	}
	if name := c.options.Security.Principal(); name != "User:kafka" {
		t.Error(name)
	}
}
