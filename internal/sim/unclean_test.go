package sim

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// The znode of a broker's dynamic settings may hide a false. A damaged one hides nothing, since brokers ignore it.
func TestUncleanElectionWithAnUnusableBrokerConfig(t *testing.T) {
	for name, tc := range map[string]struct {
		acl    []zkserver.ACL
		leader kafka.BrokerID
	}{
		"damaged": {zkserver.OpenACL(), 1},
		"denied":  {[]zkserver.ACL{{Perms: 31, Scheme: "digest", ID: "kafka:secret"}}, kafka.NoLeader},
	} {
		t.Run(name, func(t *testing.T) {
			opts := controller.Options{Version: kafka.V3_9IV0, UncleanElection: true}
			opts.Dedicated = true
			c := newChaos(t, 1, opts)
			for id := kafka.BrokerID(1); id <= 3; id++ {
				c.must(c.w.Start(id, nil))
			}
			c.writeTopic("t", []kafka.BrokerID{2, 1})
			c.w.Candidate(soleController).Put(events.Startup{})
			c.stabilize()
			c.w.ZK.Write(c.w.Admin, zkserver.Op{Path: zkpaths.BrokerConfigPath(3), Data: []byte("{"), ACL: tc.acl})
			for _, id := range []kafka.BrokerID{1, 2} {
				c.w.Crash(id)
				c.stabilize()
			}
			c.must(c.w.Start(1, nil))
			c.stabilize()
			if l, _ := c.w.Leadership(kafka.TopicPartition{Topic: "t"}); l.Leader != tc.leader {
				t.Errorf("the leader is %d, want %d", l.Leader, tc.leader)
			}
		})
	}
}
