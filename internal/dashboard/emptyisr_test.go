package dashboard_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// The dashboard sees only the znodes that the guard against lost disks writes.
func TestOutageWithAnEmptyISR(t *testing.T) {
	for name, c := range map[string]struct {
		leader          kafka.BrokerID
		shown, want, no string
	}{
		"the folder returns": {1, "orders-0 1 [1]", "in a clean election", "records may be lost"},
		"another one leads":  {2, "orders-0 2 [2]", "in an unclean election, so records may be lost", "in a clean election"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				zk := inMemory(zktest.StartZooKeeper(t, zktest.InMemory()))
				w, epoch := newWriter(t, zk), int32(0)
				write := func(leader kafka.BrokerID, isr ...kafka.BrokerID) {
					epoch++
					w.Set(zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: "orders"}),
						zkpaths.EncodePartitionState(kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: leader, LeaderEpoch: epoch, ISR: isr}}))
				}
				for _, id := range []kafka.BrokerID{1, 2} {
					w.Set(zkpaths.BrokerPath(id), []byte(`{"version":1,"host":"h","port":1}`))
				}
				w.Set(zkpaths.TopicPath("orders"), []byte(`{"version":2,"partitions":{"0":[1,2]}}`))
				write(1, 1)
				s := watch(t, zk)
				write(kafka.NoLeader, 1)
				s.awaitMap("orders-0 -1 [1]")
				write(kafka.NoLeader)
				s.awaitMap("orders-0 -1 []")
				s.want(http.StatusOK, "so the controller emptied the ISR", "GET /partition/orders-0", "")
				write(c.leader, c.leader)
				s.awaitMap(c.shown)
				s.want(http.StatusOK, c.want, "GET /partition/orders-0", "")
				if page := s.get("/partition/orders-0"); strings.Contains(page, c.no) || strings.Contains(page, "by hand") {
					t.Errorf("the page has %q or a write by hand:\n%s", c.no, page)
				}
			})
		})
	}
}
