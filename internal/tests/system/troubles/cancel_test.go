package troubles

import (
	"fmt"
	"strings"
	"testing"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// Cancellations under Kafka's controller, which carries out whatever it is asked.

// startForMoves starts three brokers, and returns their ids with the controller's first.
func startForMoves(t *testing.T) (c *cluster, controller, second, third int) {
	c = startCluster(t, "3.9.1", []string{"a", "b", "c"}, "replica.lag.time.max.ms=600000")
	c.awaitNode("/controller", `"brokerid":\d`)
	_, id, _ := strings.Cut(c.get("/controller"), `"brokerid":`)
	controller = int(id[0] - '0')
	return c, controller, controller%3 + 1, (controller+1)%3 + 1
}

func planOf(topics []string, replicas string) string {
	var rows []string
	for _, topic := range topics {
		rows = append(rows, fmt.Sprintf(`{"topic":%q,"partition":0,"replicas":[%s]}`, topic, replicas))
	}
	return `{"version":1,"partitions":[` + strings.Join(rows, ",") + `]}`
}

func TestCancelRightAfterTheOldBrokerWasKilled(t *testing.T) {
	c, controller, old, absent := startForMoves(t)
	c.create("t", fmt.Sprint(old))
	client := c.client()
	c.must(client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("the only record")}).FirstErr())
	client.Close()
	c.kill(absent) // so that the move cannot end
	c.run("zk", "create", "/admin/reassign_partitions", planOf([]string{"t"}, fmt.Sprintf("%d,%d", controller, absent)), "--force")
	c.awaitState("t", fmt.Sprintf(`"isr":\[(%d,%d|%[2]d,%[1]d)\]`, old, controller))
	moving := c.get("/brokers/topics/t")

	c.brokers[old].Kill()
	refusal := fmt.Sprintf(`t-0: it could delete the last live in-sync replica: of those that stay, \[%d\], none answers`, old)
	c.want(4, refusal, "reassign", "cancel", "--all", "--zookeeper", c.zk.Addr())
	c.want(4, refusal, "reassign", "cancel", "--all", "--bootstrap-server", c.bootstrap())
	c.want(1, "would-lose-leader", "rehearse", "cancel", "--zookeeper", c.zk.Addr())
	if now := c.get("/brokers/topics/t"); now != moving || len(c.folders(controller, "t-0")) != 1 {
		t.Fatalf("the topic is %s, and the live broker has %v", now, c.folders(controller, "t-0*"))
	}

	// The way off the dead broker stays open.
	program.Must(t, "reassign", "execute", c.file(planOf([]string{"t"}, fmt.Sprint(controller))), "--additional", "--bootstrap-server", c.bootstrap())
	c.awaitState("t", fmt.Sprintf(`"leader":%d,.*"isr":\[%[1]d\]`, controller))
}

func TestQuickCancelOfALargePlan(t *testing.T) {
	c, controller, _, silent := startForMoves(t)
	create := []string{"topics", "create", "--replica-assignment", fmt.Sprint(controller)}
	var topics []string
	for i := range 200 {
		topics = append(topics, fmt.Sprintf("t%03d", i))
	}
	c.run(append(create, topics...)...)
	c.awaitInSync()
	c.brokers[silent].Kill() // it stays registered, so the moves start but cannot end

	c.run("reassign", "execute", c.file(planOf(topics, fmt.Sprint(silent))))
	if out := c.run("reassign", "cancel", "--all", "--timeout", testenv.Patience.String()); strings.Count(out, "  canceled") != len(topics) {
		t.Errorf("not all were canceled:\n%.1000s", out)
	}
	if request := c.get("/admin/reassign_partitions"); request != "missing" {
		t.Errorf("a request is left: %.200s", request)
	}
	c.session(func(z *zk.Conn) {
		for _, topic := range topics {
			data, _, err := z.Get("/brokers/topics/" + topic)
			if want := fmt.Sprintf(`"partitions":{"0":[%d]}`, controller); err != nil || !strings.Contains(string(data), want) {
				t.Fatalf("%s is %s (%v), want %s", topic, data, err, want)
			}
		}
	})
}
