package adminport

import (
	"crypto/tls"
	"fmt"
	stdlog "log"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"github.com/sirupsen/logrus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/access"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline/feed"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/security/principal"
)

// secureAdmin applies sources.Security to server, and returns the listener that it must serve.
func secureAdmin(server *http.Server, ln net.Listener, sources cluster.AdminSources, log logrus.FieldLogger) net.Listener {
	if sources.SecuredNode { // web pages can reach loopback
		server.Handler = http.NewCrossOriginProtection().Handler(server.Handler)
	}
	if sources.Security == nil {
		if sources.SecuredNode {
			log.WithField("address", ln.Addr().String()).Warn("the admin port of this secured node asks for no credentials, so every local user " +
				"can read events, znodes and profiles, and stop emulated brokers; name an SSL listener in zkc.admin.listener, or remove --admin")
		}
		return ln
	}
	config := sources.Security.TLS.Clone()
	config.ClientAuth = tls.RequireAndVerifyClientCert
	server.Handler, server.ErrorLog = authorized(sources, server.Handler), stdlog.New(httpLog{log}, "", 0)
	return tls.NewListener(ln, config)
}

// authorized passes on the requests whose certificate has the right that their path needs.
func authorized(sources cluster.AdminSources, next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := checkRight(sources, r); err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	}
}

func checkRight(sources cluster.AdminSources, r *http.Request) error {
	op := kmsg.ACLOperationAlter // also for any route that is added later
	switch r.URL.Path {
	case "/metrics", "/livez", "/readyz":
		return nil
	case feed.Path:
		op = kmsg.ACLOperationDescribe
	}
	subject, err := principal.FormatDN(r.TLS.VerifiedChains[0][0].RawSubject)
	name, mapped := sources.Security.Rules.Name(subject)
	if err != nil || !mapped {
		return fmt.Errorf("the certificate %q names no user; add a rule to ssl.principal.mapping.rules", subject)
	}
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil || !access.OnCluster(sources.Authorizer, "User:"+name, net.TCPAddrFromAddrPort(from), op) {
		return fmt.Errorf("not authorized: User:%s lacks %s on the cluster; add that ACL, or connect as a super user", name, op)
	}
	return nil
}

// httpLog logs what package http would print, such as failed handshakes.
type httpLog struct{ log logrus.FieldLogger }

func (l httpLog) Write(line []byte) (int, error) {
	l.log.WithField("error", strings.TrimSpace(string(line))).Info("a connection to the admin port failed")
	return len(line), nil
}
