package cli

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// emptyISR leaves t-0 as the guard against lost disks does, under a controller without it. Broker 2 has no record, and
// brokers 3 and 4 have three.
func (c staleReplicas) emptyISR() {
	c.kill(2, 3, 4)
	c.write(3, kgo.AllISRAcks())
	c.kill(3, 4)
	c.kill(4, 4)
	c.clearISR("t")
	c.restart(2, 3, 4)
}

// clearISR empties the ISR of each topic's partition, whose replicas must be down.
func (c staleReplicas) clearISR(topics ...string) {
	direct := c.byZnode()
	for _, topic := range topics {
		direct.want("zk set --yes /brokers/topics/"+topic+`/partitions/0/state {"controller_epoch":1,"leader":-1,"version":1,"leader_epoch":20,"isr":[]}`, 0, "")
	}
	direct.want("zk rm --yes /controller", 0, "")
	c.settle("topics describe -o json", `"isr": \[\]`)
}

func TestElectLongestWithAnEmptyISR(t *testing.T) {
	c := startStaleReplicas(t, "3.9")
	c.emptyISR()
	c.refuses(electLongest+" --dry-run", 0, "broker 3 would lead; end offset 0 on broker 2, 3 on broker 3")
	c.want(electLongest, 0, "^t-0  elected$")
	c.must(c.AwaitISR(t.Context(), "t", 0, 2, 3, 4))
	c.wantEnd(2, 3)
}

func TestNoRouteDeletesAReplicaWhileTheISRIsEmpty(t *testing.T) {
	c := startStaleReplicas(t, "3.9")
	c.emptyISR()
	const plan = `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1,2,3,4]}]}`
	back := strings.Replace(plan, "1,2,3,4", "2,3,4", 1)
	c.stdin = plan
	c.want("reassign execute -", 0, "started")
	c.settle("topics describe", "1,2,3,4")

	const refusal = `the ISR is empty, and the replicas on broker 1 would be deleted .* "elect unclean"`
	c.stdin = back
	direct := staleReplicas{c.byZnode()}
	direct.stdin = back
	for _, way := range []staleReplicas{c, direct} {
		way.refuses("reassign cancel --all", 4, refusal)
		way.refuses("reassign execute - --additional", 4, refusal)
	}
	direct.refuses("zk create --yes /admin/reassign_partitions "+back, 4, refusal)

	// The advice must not be to cancel.
	c.refuses(electLongest+" --first --dry-run", 0, "still adding.*; leave out --first")
}
