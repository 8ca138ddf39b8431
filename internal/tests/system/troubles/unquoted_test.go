package troubles

import (
	"strings"
	"testing"

	"github.com/go-zookeeper/zk"
)

// A script writes numbers without quotes into configuration znodes. None of them concerns broker 2, yet each keeps it from starting.
func TestUnquotedSettingsAreRepaired(t *testing.T) {
	c := startCluster(t, "3.9.1", []string{"a", "a"})
	c.flags = []string{"--probe"}
	c.create("t", "1")
	p := c.produce("t")
	for _, tc := range []struct {
		path, written, repaired string
		warning                 []string
	}{
		{"/config/topics/t", `"min.insync.replicas":1,"retention.ms":1000,"segment.bytes":"1000000"`,
			`"min.insync.replicas":"1","retention.ms":"-1","segment.bytes":"1000000"`, []string{"wrong-type"}},
		{"/config/brokers/1", `"log.cleaner.threads":2,"log.retention.ms":1000,"num.io.threads":"9"`,
			`"log.cleaner.threads":"2","log.retention.ms":"-1","num.io.threads":"9"`, []string{"wrong-type"}},
		{"/config/clients/app", `"consumer_byte_rate":"2000000","producer_byte_rate":1000000`,
			`"consumer_byte_rate":"2000000","producer_byte_rate":"1000000"`, nil},
	} {
		c.put(tc.path, `{"version":1,"config":{`+tc.written+`}}`)
		c.want(1, "fatal-setting "+tc.path, "doctor", "--zookeeper", c.zk.Addr())
		c.want(1, "not safe: "+tc.path, "rehearse", "restart", "2", "--zookeeper", c.zk.Addr())
		plan := c.diagnose(append([]string{"fatal-setting " + tc.path + ": no Kafka broker will start again"}, tc.warning...)...)

		c.brokers[2].Stop()
		if err := c.brokers[2].Start(); err == nil || !strings.Contains(err.Error(), "Expected `String` value") {
			t.Fatalf("broker 2 was expected to exit over %s: %v", tc.path, err)
		}
		c.follow(plan[0], "before any broker is started")
		if got, want := c.get(tc.path), `{"version":1,"config":{`+tc.repaired+`}}`; got != want {
			t.Errorf("%s has %s, want %s", tc.path, got, want)
		}
		c.start(2)
		c.wantHealthy()
	}
	c.restartInSync(1) // only now does it apply its settings
	p.check()
}

// put creates a znode or replaces its payload, as a script would.
func (c *cluster) put(path, data string) {
	if c.get(path) == "missing" {
		c.session(func(z *zk.Conn) { _, err := z.Create(path, nil, 0, zk.WorldACL(zk.PermAll)); c.must(err) })
	}
	c.edit(path, `(?s)^.*$`, data)
}
