package zkstore

import (
	"bufio"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/security/digestmd5"
)

// ErrRefused matches an error of Dial that waiting does not cure: wrong or missing
// credentials, a certificate that either side rejects, or TLS on one side only.
var ErrRefused = errors.New("the connection to ZooKeeper is not authenticated")

// refusal is an error that matches ErrRefused and keeps its own text.
type refusal struct{ error }

func (r refusal) Is(target error) bool { return target == ErrRefused }
func (r refusal) Unwrap() error        { return r.error }

func refusef(format string, args ...any) error { return refusal{fmt.Errorf(format, args...)} }

// Login is a user of SASL DIGEST-MD5.
type Login struct {
	User     string
	Password string `json:"-"`
}

// Format prints the user and hides the password.
func (l Login) Format(f fmt.State, _ rune) { fmt.Fprint(f, l.User, ":(hidden)") }

// exchange sends one request at a time on a connection that has just got its session.
// It has no watches yet, so every frame is an answer. The caller sets the deadline.
type exchange struct {
	w io.Writer
	r *bufio.Reader
}

// ask returns the body of the answer. An error code of the server is a zkwire.Err.
func (e exchange) ask(xid, op int32, body []byte) (*zkwire.Decoder, error) {
	_, d, err := e.roundTrip(xid, op, body)
	return d, err
}

// roundTrip is ask, and also returns the answer's header.
func (e exchange) roundTrip(xid, op int32, body []byte) (h zkwire.ReplyHeader, _ *zkwire.Decoder, _ error) {
	buf, mark := zkwire.BeginFrame(nil)
	buf = (&zkwire.RequestHeader{Xid: xid, Op: op}).Append(buf)
	if _, err := e.w.Write(zkwire.EndFrame(append(buf, body...), mark)); err != nil {
		return h, nil, err
	}
	frame, err := zkwire.ReadFrame(e.r, nil, 4096)
	if err != nil {
		return h, nil, err
	}
	d := zkwire.NewDecoder(frame)
	switch h.Decode(d); {
	case d.Err() != nil:
		return h, nil, d.Err()
	case h.Xid != xid:
		return h, nil, fmt.Errorf("got an answer to request %d instead of %d", h.Xid, xid)
	case h.Err != zkwire.OK:
		return h, nil, h.Err
	}
	return h, d, nil
}

func isDenied(err error) bool {
	return errors.Is(err, zkwire.ErrAuthFailed) || errors.Is(err, zkwire.ErrSessionClosedNeedsSASL)
}

// login presents all credentials. Identities belong to a connection, not to its session.
func (e exchange) login(opt *Options, t *ticket) error {
	if t != nil {
		if err := e.kerberos(t, opt.SASL.User); err != nil {
			return err
		}
	} else if opt.SASL != nil {
		if err := e.sasl(*opt.SASL); isDenied(err) {
			return refusef("the server refused the SASL user %q as unknown or with a wrong password; correct the Client section of the JAAS file", opt.SASL.User)
		} else if err != nil {
			return err
		}
	}
	for _, a := range opt.Auth {
		if _, err := e.ask(zkwire.XidAuth, zkwire.OpAuth, (&zkwire.AuthRequest{Scheme: a.Scheme, Auth: a.Data}).Append(nil)); isDenied(err) {
			return refusef("authenticate (%s): the server does not accept this scheme; remove these credentials, or enable it there", a.Scheme)
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (e exchange) sasl(l Login) error {
	d, err := e.ask(1, zkwire.OpSASL, zkwire.AppendString(nil, ""))
	if err != nil && !isDenied(err) {
		return err
	}
	var challenge []byte
	if err == nil {
		challenge = d.Buffer()
	}
	response, proof, err := digestmd5.Respond(string(challenge), l.User, l.Password, rand.Text())
	if err != nil {
		return refusef("%w; give it a JAAS file with a DigestLoginModule, or connect without SASL (-Dzookeeper.sasl.client=false in KAFKA_OPTS)", err)
	}
	if d, err = e.ask(2, zkwire.OpSASL, zkwire.AppendString(nil, response)); err != nil {
		return err
	}
	// A server with allowSaslFailedClients answers a failed login with OK and no proof.
	if subtle.ConstantTimeCompare(d.Buffer(), []byte(proof)) != 1 {
		return refusef("the server did not confirm the password of the SASL user %q; check the Client section of the JAAS file and the server's address", l.User)
	}
	return nil
}

// checkAdmitted sends a ping. A server that requires a login gives a session to
// anyone, and objects only to the first request.
func (e exchange) checkAdmitted() error {
	_, err := e.ask(zkwire.XidPing, zkwire.OpPing, nil)
	if isDenied(err) {
		return refusef("the server requires a login that this client lacks; give a JAAS file with a Client section, " +
			"a client certificate or zkc.zk.digest, whichever its enforce.auth.schemes asks for")
	}
	return err
}
