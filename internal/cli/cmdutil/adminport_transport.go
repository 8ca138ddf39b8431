package cmdutil

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/security/tlsconn"
)

// AdminPortRefusal is the error of a request that failed because of certificates or rights, or that the port does not serve
// without them.
type AdminPortRefusal struct{ error }

// ErrAdminPortNeedsTLS is the AdminPortRefusal of plain HTTP by a secured port.
var ErrAdminPortNeedsTLS = AdminPortRefusal{errors.New("the port requires TLS and a client certificate; give --command-config, such as admin.properties of dev --secure")}

// AdminPortTransport is an http.RoundTripper for http:// URLs of admin ports.
type AdminPortTransport struct {
	TLS *tls.Config // nil means plain HTTP
}

// RoundTrip returns an AdminPortRefusal if either side refuses the other.
func (t AdminPortTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	send := http.DefaultTransport.RoundTrip
	if t.TLS != nil {
		send = t.sendTLS
	}
	resp, err := send(req)
	if e, ok := errors.AsType[*tlsconn.Error](tlsconn.Explain(err)); ok && !e.Closed {
		return nil, AdminPortRefusal{e}
	}
	if err != nil {
		return nil, cmp.Or(req.Context().Err(), err)
	}
	if resp.StatusCode != http.StatusBadRequest && resp.StatusCode != http.StatusForbidden {
		return resp, nil
	}
	body, _ := buffer(resp) // a reset may follow the text
	switch {
	case t.TLS == nil && bytes.Contains(body, []byte("HTTPS server")):
		return nil, ErrAdminPortNeedsTLS
	case resp.StatusCode == http.StatusForbidden && strings.HasPrefix(resp.Header.Get("Content-Type"), "text/plain"): // not another server's page
		return nil, AdminPortRefusal{errors.New(report.Printable(string(bytes.TrimSpace(body))))}
	}
	return resp, nil
}

// sendTLS uses a connection of its own. With http.Transport, a failed write could hide the
// alert with which the server refused the certificate.
func (t AdminPortTransport) sendTLS(req *http.Request) (*http.Response, error) {
	ctx := req.Context()
	raw, err := new(net.Dialer).DialContext(ctx, "tcp", req.URL.Host)
	if err != nil {
		return nil, err
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { raw.Close() })()
	conn, err := tlsconn.Handshake(ctx, raw, t.TLS, req.URL.Host)
	if err != nil {
		return nil, err
	}
	_ = req.Write(conn) // the read reports the cause
	resp, err := http.ReadResponse(bufio.NewReader(conn), req)
	if err == nil {
		_, err = buffer(resp)
	}
	return resp, err
}

// buffer reads the body and leaves a copy in its place.
func buffer(resp *http.Response) ([]byte, error) {
	body, err := io.ReadAll(resp.Body)
	resp.Body.Close()
	resp.Body = io.NopCloser(bytes.NewReader(body))
	return body, err
}
