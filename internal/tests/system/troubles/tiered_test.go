package troubles

import "testing"

// A running broker only logs the setting, so nothing else shows that it would not start again.
func TestTieredTopicWithoutTieredStorage(t *testing.T) {
	c := startCluster(t, "3.9.1", []string{"a"})
	c.create("t", "1")
	const path, lacking = "/config/topics/t", "remote.log.storage.system.enable"
	c.want(0, "set "+path, "zk", "set", path, `{"version":1,"config":{"remote.storage.enable":"true"}}`, "--zookeeper", c.zk.Addr())
	c.want(1, "fatal-setting "+path+".*"+lacking, "doctor", "--zookeeper", c.zk.Addr())
	c.want(1, "would-not-start "+path+".*"+lacking, "rehearse", "restart", "1", "--zookeeper", c.zk.Addr())
}
