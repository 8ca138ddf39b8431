package adminport

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Names that dashboards ask for (spec/controller.md §8.2, as jmx_exporter writes them).
func TestControllerMetricNames(t *testing.T) {
	ch := make(chan prometheus.Metric, 100)
	emitter{ch}.controller(controller.Gauges{Active: true, Gauges: statemachine.Gauges{OfflinePartitions: 3}}, 0)
	close(ch)
	var b strings.Builder
	for m := range ch {
		b.WriteString(m.Desc().String() + "\n")
	}
	for _, name := range []string{"activecontrollercount", "offlinepartitionscount", "preferredreplicaimbalancecount", "globaltopiccount",
		"globalpartitioncount", "topicstodeletecount", "replicastodeletecount", "topicsineligibletodeletecount",
		"replicasineligibletodeletecount", "activebrokercount", "fencedbrokercount"} {
		if !strings.Contains(b.String(), `"kafka_controller_kafkacontroller_`+name+`"`) {
			t.Errorf("no kafka_controller_kafkacontroller_%s", name)
		}
	}
	for kind, want := range map[events.Kind]string{events.Idle: "", events.BrokerChangeKind: "leaderelectionrateandtimems",
		events.ControllerChangeKind: "controllerchangerateandtimems", events.IsrChangeKind: "isrchangerateandtimems",
		events.AlterPartitionReassignmentKind: "partitionreassignmentrateandtimems", events.UpdateMetadataResponseKind: ""} {
		if got := timerName(kind); got != want {
			t.Errorf("%s: %q, want %q", kind, got, want)
		}
	}
}

func TestMissingReplicasAreCounted(t *testing.T) {
	g := controller.Gauges{GuardsLostDisks: true, Missing: []diskcheck.MissingReplicas{{Broker: 2, Topic: "orders", Replicas: 3, Leaderless: 1}}}
	got := scrape(t, func(c emitter) { c.controller(g, 0) })
	for name, want := range map[string]float64{"zkc_guard_lost_disks": 1,
		"zkc_missing_replicas broker_id=2 topic=orders": 3, "zkc_missing_replicas_leaderless broker_id=2 topic=orders": 1} {
		if got[name] != want {
			t.Errorf("%s is %v, want %v, in %v", name, got[name], want, got)
		}
	}
}

// A process that stands by has no part in a migration's state.
func TestMigrationStateIsTheControllers(t *testing.T) {
	const name = "kafka_controller_kafkacontroller_zkmigrationstate"
	for _, active := range []bool{true, false} {
		got, there := scrape(t, func(c emitter) { c.controller(controller.Gauges{Active: active}, 0) })[name]
		if there != active || active && got != 4 {
			t.Errorf("in charge: %t; %s is there: %t, %v", active, name, there, got)
		}
	}
}

// How long events wait and take is there as histograms that can be added up.
func TestEventTimes(t *testing.T) {
	times := newEventTimes()
	times.observe("BrokerChange", time.Second, 2*time.Millisecond)
	times.observe("BrokerChange", 0, 3*time.Second)
	r := prometheus.NewRegistry()
	r.MustRegister(times.took, times.waited)
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, f := range families {
		for _, m := range f.Metric {
			h := m.GetHistogram()
			got[f.GetName()+" "+m.Label[0].GetValue()+" sum"] = h.GetSampleSum()
			got[f.GetName()+" "+m.Label[0].GetValue()+" below a tenth"] = float64(h.Bucket[5].GetCumulativeCount())
		}
	}
	want := map[string]float64{"zkc_event_seconds BrokerChange sum": 3.002, "zkc_event_seconds BrokerChange below a tenth": 1,
		"zkc_event_wait_seconds BrokerChange sum": 1, "zkc_event_wait_seconds BrokerChange below a tenth": 1}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
}

// Probes answer 200 or 503 with the reason, faults 400 for an invalid request.
func TestProbes(t *testing.T) {
	r := httptest.NewRecorder()
	probe(func(context.Context) error { return nil })(r, httptest.NewRequest("GET", "/livez", nil))
	if r.Code != http.StatusOK {
		t.Errorf("code %d", r.Code)
	}
	r = httptest.NewRecorder()
	probe(func(context.Context) error { return zkpaths.ErrSessionExpired })(r, httptest.NewRequest("GET", "/readyz", nil))
	if r.Code != http.StatusServiceUnavailable || !strings.Contains(r.Body.String(), "expired") {
		t.Errorf("code %d: %s", r.Code, r.Body)
	}
	r = httptest.NewRecorder()
	faultHandler(cluster.AdminSources{})(r, httptest.NewRequest("POST", "/fault", strings.NewReader(`{"brokre":1}`)))
	if r.Code != http.StatusBadRequest {
		t.Errorf("code %d: %s", r.Code, r.Body)
	}
}
