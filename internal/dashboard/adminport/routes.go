package adminport

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
)

// Serve serves the metrics, probes and dashboard of this process and, if it has brokers, POST /fault.
func Serve(address string, shown cluster.Shown, log logrus.FieldLogger) (net.Addr, func(), error) {
	all := multiCollector{securityMetrics{shown}}
	p := probes{live: func(context.Context) error { return nil }}
	var m *controllerMetrics
	if shown.Controller != nil {
		m = newControllerMetrics(shown.Controller)
		all, p.live, p.ready = append(all, m), m.live, m.ready
	}
	routes := map[string]http.HandlerFunc{}
	host := shown.Brokers
	if host == nil {
		return serveHTTP(address, shown, log, all, p, routes)
	}
	all = append(all, brokerMetrics{host})
	p.ready = func(ctx context.Context) error {
		for _, n := range host.Nodes() {
			s, err := cluster.Snapshot(ctx, host, n.ID())
			if err != nil {
				return err
			}
			if !s.Registered {
				return fmt.Errorf("broker %d is not registered", n.ID())
			}
		}
		if m != nil {
			return m.ready(ctx)
		}
		return nil
	}
	routes["POST /fault"] = faultHandler(shown.Fault)
	if shown.KRaft != nil {
		routes["POST /kraft/{step}"] = http.NewCrossOriginProtection().Handler(kraftHandler(shown.KRaft)).ServeHTTP
	}
	return serveHTTP(address, shown, log, all, p, routes)
}

// multiCollector combines collectors whose sets of metrics may change.
type multiCollector []prometheus.Collector

// Describe sends nothing, which makes this an unchecked collector.
func (multiCollector) Describe(chan<- *prometheus.Desc) {}

func (t multiCollector) Collect(ch chan<- prometheus.Metric) {
	for _, c := range t {
		c.Collect(ch)
	}
}

func faultHandler(apply func(context.Context, brokers.FaultRequest) (brokers.FaultResponse, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var req brokers.FaultRequest
		d := json.NewDecoder(io.LimitReader(r.Body, 1<<20))
		d.DisallowUnknownFields()
		if err := d.Decode(&req); err != nil {
			http.Error(w, "not a fault request: "+err.Error(), http.StatusBadRequest)
			return
		}
		ctx, cancel := context.WithTimeout(r.Context(), 30*time.Second)
		defer cancel()
		resp, err := apply(ctx, req)
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		if resp.Error != "" {
			w.WriteHeader(http.StatusUnprocessableEntity)
		}
		// The client is gone if this fails.
		_ = json.NewEncoder(w).Encode(resp)
	}
}

// kraftHandler performs a step of a migration and responds when it is complete.
func kraftHandler(perform func(context.Context, string) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		err := perform(r.Context(), r.PathValue("step"))
		e, known := errors.AsType[*cluster.Error](err)
		switch {
		case err == nil:
			w.WriteHeader(http.StatusNoContent)
		case known && e.Kind == cluster.Misconfigured:
			http.Error(w, err.Error(), http.StatusBadRequest)
		case known && e.Kind == cluster.Refused:
			http.Error(w, err.Error(), http.StatusConflict)
		default:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	}
}
