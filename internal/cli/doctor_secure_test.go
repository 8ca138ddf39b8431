package cli

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/zkcontroller/zkcontroller/zktest"
)

// Most secured clusters allow ClusterAction to nobody, because their brokers are super users.
func TestAClusterACLBesideSuperUsersRaisesNoAlarm(t *testing.T) {
	t.Parallel()
	c := zktest.StartCluster(t, zktest.Secure(), zktest.Topic("t", 3, 3), longSessions)
	acl := kadm.NewACLs().Clusters().Allow("User:alice").AllowHosts("*").Operations(kadm.OpDescribe).ResourcePatternType(kadm.ACLPatternLiteral)
	if _, err := kadm.NewClient(c.Client(t, "admin")).CreateACLs(t.Context(), acl); err != nil || !c.ZooKeeper.Exists("/kafka-acl/Cluster/kafka-cluster") {
		t.Fatal("the ACL was not created:", err)
	}
	dir := c.SecureDir(t)
	r := wantDiagnosis(t, "ok", c.ZooKeeper.Connect(), patience, "--probe", "--command-config", dir+"/admin.properties", "--zk-tls-config-file", dir+"/zookeeper.properties")
	if len(r.NotChecked) > 0 {
		t.Error(r.NotChecked)
	}
}
