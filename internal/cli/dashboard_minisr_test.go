package cli

import (
	"fmt"
	"net/http"
	"testing"
)

func startDevDashboard(t *testing.T, args ...string) dashboardClient {
	t.Helper()
	out, _ := serveInTest(t, append([]string{"dev"}, args...)...)
	return printedDashboard(t, out)
}

func (d dashboardClient) wantMinISR(partition string, minISR int, condition string) {
	d.t.Helper()
	var row struct{ Condition string }
	d.await("/api/v1/partitions?topic=orders", `"leader_epoch":0`)
	d.await("/api/v1/partitions/"+partition, fmt.Sprintf(`"min_isr":%d,`, minISR)) // a new leader has yet to read its topic's settings
	d.decode("/api/v1/partitions/"+partition, &row)
	if row.Condition != condition {
		d.t.Errorf("%s is %s, want %s", partition, row.Condition, condition)
	}
}

func TestDashboardUsesTheMinISROfItsProcess(t *testing.T) {
	d := startDevDashboard(t, "--brokers=2", "--set=min.insync.replicas=2", "--topic=orders:1:2")
	d.wantMinISR("orders-0", 2, "well")
	if err := run(t.Context(), []string{"fault", "kill", "2", "--admin=" + d.url}, &awaitedLog{}); err != nil {
		t.Fatal(err)
	}
	d.await("/api/v1/partitions/orders-0", `"under-min-isr"`)
	d.want("GET /", http.StatusOK, "1 partition refuses writes with acks=all")
	d.await("/api/v1/cluster", "is smaller than min.insync.replicas=2")
}

func TestDashboardShowsAMinISRAboveTheReplicas(t *testing.T) {
	for release, condition := range map[string]string{"2.6": "under-min-isr", "3.6": "under-min-isr", "3.7": "well"} {
		t.Run(release, func(t *testing.T) {
			startDevDashboard(t, "--profile="+release, "--topic=orders:1:2:min.insync.replicas=3").wantMinISR("orders-0", 3, condition)
		})
	}
}

func TestSeparateDashboardClaimsNoMinISR(t *testing.T) {
	zookeeper := emptyZooKeeper(t)
	startDevDashboard(t, zookeeper, "--set=min.insync.replicas=2", "--topic=orders:1:2")
	startDashboard(t, zookeeper).wantMinISR("orders-0", 0, "well")
	t.Setenv("ZKC_MIN_INSYNC_REPLICAS", "2")
	startDashboard(t, zookeeper).wantMinISR("orders-0", 2, "well")
}
