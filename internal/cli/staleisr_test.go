package cli

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestCommandsSayWhenISRsCanBeOld(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		release, protocol string
		stale             bool
	}{
		{"0.10.2", "0.10.2", true}, // it has no DescribeConfigs
		{"2.6", "2.6", true},
		{"3.9", "2.6", true},
		{"3.9", "2.7", false},
	} {
		t.Run(tc.release+" with "+tc.protocol, func(t *testing.T) {
			t.Parallel()
			cluster := zktest.StartCluster(t, zktest.Release(tc.release), zktest.ProtocolVersion(tc.protocol), zktest.Brokers(2), zktest.Topic("t", 1, 2), longSessions, noRebalance)
			for way, want := range map[string]bool{"--bootstrap-server": tc.stale, "--zookeeper": false} {
				c := &toolCluster{Cluster: cluster, t: t, way: way}
				for _, command := range []string{"wait", "status", "topics describe t"} {
					stdout, stderr, code := c.call(command)
					if noted := strings.Contains(stderr, "a minute old; use --zookeeper"); noted != want || code != 0 || strings.Contains(stdout, "minute") {
						t.Errorf("%s %s: exit code %d\nstdout: %s\nstderr: %s", command, way, code, stdout, stderr)
					}
				}
			}
		})
	}
}
