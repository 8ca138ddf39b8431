package adminport

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/pprof"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
)

// probes holds the liveness and readiness checks, which return nil on success.
type probes struct {
	live, ready func(ctx context.Context) error
}

// serveHTTP serves metrics, probes, profiles, the handlers in more and the dashboard on a loopback
// address until stop is called. It does nothing if address is empty.
func serveHTTP(address string, shown cluster.Shown, log logrus.FieldLogger, metrics prometheus.Collector, p probes, more map[string]http.HandlerFunc) (at net.Addr, stop func(), err error) {
	if address == "" {
		return nil, func() {}, nil
	}
	registry := prometheus.NewRegistry()
	for _, c := range []prometheus.Collector{metrics, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{})} {
		if err := registry.Register(c); err != nil {
			return nil, nil, fmt.Errorf("register metrics: %w", err)
		}
	}
	ln, err := net.Listen("tcp", address)
	if err != nil {
		return nil, nil, fmt.Errorf("open --admin %s: %w; give another port", address, err)
	}
	pages, stopPages := newDashboard(address, shown)
	routes := map[string]http.HandlerFunc{
		"GET /metrics":             promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP,
		"GET /livez":               probe(p.live),
		"GET /readyz":              probe(p.ready),
		"GET /debug/pprof/":        pprof.Index,
		"GET /debug/pprof/profile": pprof.Profile,
		"GET /debug/pprof/trace":   pprof.Trace,
		"GET /debug/pprof/symbol":  pprof.Symbol,
		"GET /debug/pprof/cmdline": pprof.Cmdline,
	}
	maps.Copy(routes, more)
	server := &http.Server{Handler: pages.Beside(routes), ReadHeaderTimeout: 10 * time.Second}
	ln = secureAdmin(server, ln, shown, log)
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := server.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
			log.WithError(err).Error("the admin port ended")
		}
	}()
	log.WithField("address", ln.Addr().String()).Info("dashboard, metrics, probes and profiles")
	return ln.Addr(), func() {
		server.Close()
		<-done
		stopPages()
	}, nil
}

func probe(check func(context.Context) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), 5*time.Second)
		defer cancel()
		if err := check(ctx); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, "ok")
	}
}
