package dashboard_test

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/dashboard"
	"github.com/zkcontroller/zkcontroller/internal/inspect/mirror"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestFindingsGoByTheMinISRInForce(t *testing.T) {
	t.Parallel()
	d := startDev(t)
	d.fault("kill", 3) // orders-1 is left with one replica
	d.zk.Set(zkpaths.TopicConfigPath("orders"), zkpaths.EncodeConfig(map[string]string{"min.insync.replicas": "2"}))
	has := func(s site, phrase string) bool { return strings.Contains(s.get("/api/v1/cluster"), phrase) }
	const finding = `"finding":"under-min-isr"`

	// A dashboard's first findings need no confirmation, so they would have this one at once.
	separate := d.asRealCluster()
	if has(separate, finding) || !has(separate, `"stored":2,"in_force":0`) {
		t.Errorf("without a notification: %s", separate.get("/api/v1/cluster"))
	}
	if page := separate.get("/partitions?condition=under-min-isr"); !strings.Contains(page, zkpaths.TopicConfigPath("orders")) {
		t.Errorf("the filter does not say why it finds nothing: %s", page)
	}

	d.zk.Set(zkpaths.ConfigChangePrefix+"0000000099", zkpaths.EncodeConfigChange(zkpaths.ConfigChange{EntityPath: "topics/orders"}))
	for _, s := range []site{d.site, separate} {
		await(t, "the finding, and no mark", func() bool { return has(s, finding) && !has(s, `"unnotified"`) })
	}
}

// A script that polls rarely gets only first answers.
func TestFirstAnswerGoesByTheMinISRInForce(t *testing.T) {
	t.Parallel()
	d := startDev(t)
	d.fault("kill", 3)
	d.zk.Set(zkpaths.TopicConfigPath("orders"), zkpaths.EncodeConfig(map[string]string{"min.insync.replicas": "2"}))
	for _, address := range []string{"/api/v1/partitions", "/api/v1/partitions/orders-1"} {
		tree := mirror.New(mirror.Options{ZooKeeper: inMemory(d.z)})
		t.Cleanup(tree.Close)
		fresh := serve(t, dashboard.Options{Source: dashboard.Live(tree), Events: d.parts.Events()})
		if answer := fresh.get(address); strings.Contains(answer, `"min_isr":2`) || !strings.Contains(answer, `"min_isr":0`) {
			t.Errorf("%s: %s", address, answer)
		}
	}
}
