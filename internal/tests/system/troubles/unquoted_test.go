package troubles

import (
	"strings"
	"testing"

	"github.com/go-zookeeper/zk"
)

// A script writes numbers without quotes into configuration znodes. Each keeps broker 2 from starting, whether or not it concerns that broker.
func TestUnquotedSettingsAreRepairedByHand(t *testing.T) {
	c := startCluster(t, "3.9.1", []string{"a", "a"})
	c.flags = []string{"--probe"}
	c.create("t", "1")
	p := c.produce("t")
	for _, tc := range []struct {
		path, key, value string
		warning          []string
	}{
		{"/config/topics/t", "retention.ms", "86400000", []string{"wrong-type"}},
		{"/config/brokers/<default>", "log.cleaner.min.compaction.lag.ms", "60000", []string{"wrong-type"}},
		{"/config/brokers/1", "log.cleaner.threads", "2", []string{"wrong-type"}},
		{"/config/clients/app", "producer_byte_rate", "1000000", nil},
	} {
		payload := func(value string) string { return `{"version":1,"config":{"` + tc.key + `":` + value + `}}` }
		c.put(tc.path, payload(tc.value))
		c.want(1, "fatal-setting "+tc.path, "doctor", "--zookeeper", c.zk.Addr())
		c.want(1, "not safe: "+tc.path, "rehearse", "restart", "2", "--zookeeper", c.zk.Addr())
		plan := c.diagnose(append([]string{"fatal-setting " + tc.path + ": no Kafka broker will start again"}, tc.warning...)...)
		for _, r := range plan[0].Remedy {
			if !strings.HasPrefix(r.Run, "zkcontroller zk get --raw ") {
				t.Errorf("%s gets the command %q, want only one that prints it", tc.path, r.Run)
			}
		}

		c.brokers[2].Stop()
		if err := c.brokers[2].Start(); err == nil || !strings.Contains(err.Error(), "Expected `String` value") {
			t.Fatalf("broker 2 was expected to exit over %s: %v", tc.path, err)
		}
		c.want(0, payload(tc.value), "zk", "get", "--raw", tc.path, "--zookeeper", c.zk.Addr())
		c.want(0, "set "+tc.path, "zk", "set", tc.path, payload(`"`+tc.value+`"`), "--zookeeper", c.zk.Addr())
		c.start(2)
		c.wantHealthy()
	}
	c.restartInSync(1) // only now does it apply the settings
	p.check()
}

// put creates a znode or replaces its payload, as a script would.
func (c *cluster) put(path, data string) {
	if c.get(path) == "missing" {
		c.session(func(z *zk.Conn) { _, err := z.Create(path, nil, 0, zk.WorldACL(zk.PermAll)); c.must(err) })
	}
	c.edit(path, `(?s)^.*$`, data)
}
