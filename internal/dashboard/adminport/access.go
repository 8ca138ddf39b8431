package adminport

import (
	"crypto/tls"
	"errors"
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

// secureAdmin restricts who may use server, and returns the listener that it must serve.
func secureAdmin(server *http.Server, ln net.Listener, sources cluster.AdminSources, log logrus.FieldLogger) net.Listener {
	server.Handler = guarded(sources, checkAccess, server.Handler)
	if sources.SecuredNode { // web pages can reach loopback
		server.Handler = http.NewCrossOriginProtection().Handler(server.Handler)
	}
	if sources.Security == nil {
		if sources.SecuredNode && !onlyMonitoring(sources) {
			log.WithField("address", ln.Addr().String()).Warn("the admin port of this secured node asks for no credentials, so every local user " +
				"can read events, znodes and profiles, and stop emulated brokers; name an SSL listener in zkc.admin.listener, or remove --admin")
		}
		return ln
	}
	config := sources.Security.TLS.Clone()
	config.ClientAuth = tls.RequireAndVerifyClientCert
	server.ErrorLog = stdlog.New(httpLog{log}, "", 0)
	return tls.NewListener(ln, config)
}

// guarded passes on the requests that check allows.
func guarded(sources cluster.AdminSources, check func(cluster.AdminSources, *http.Request) error, next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := check(sources, r); err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	}
}

var errOnlyMonitoring = errors.New("this node is secured and its admin port is not, so the port serves only /metrics, /livez and /readyz; " +
	`name an SSL listener in zkc.admin.listener, or give the node --event-log FILE and read that with "zkcontroller dashboard --event-log FILE"`)

// checkAccess returns why a request is refused, or nil. Prometheus and health checks need no right.
func checkAccess(sources cluster.AdminSources, r *http.Request) error {
	switch {
	case r.URL.Path == "/metrics", r.URL.Path == "/livez", r.URL.Path == "/readyz":
		return nil
	case sources.Security != nil:
		return checkRight(sources, r)
	case onlyMonitoring(sources):
		return errOnlyMonitoring
	}
	return nil
}

// checkRight refuses a request whose certificate lacks the right that its path needs.
func checkRight(sources cluster.AdminSources, r *http.Request) error {
	op := kmsg.ACLOperationAlter // also for any route that is added later
	if r.URL.Path == feed.Path {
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
