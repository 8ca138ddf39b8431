package actions_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/base/testhook"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestInternalTopicsAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory(t, "2.6", time.Second)
		r.check(r.cluster.CreateTopic(r.Context(), cluster.Topic{Name: kafka.OffsetsTopic, Partitions: 1, Replication: 3}))
		for action, query := range map[string]string{
			"create-topic": "topic=__transaction_state&partitions=50",
			"delete-topic": "topic=__consumer_offsets",
			"grow-topic":   "topic=__consumer_offsets&partitions=60",
			"write-znode":  "path=/admin/delete_topics/__consumer_offsets",
		} {
			if _, err := r.Plan(t.Context(), action, must(url.ParseQuery(query))); !strings.Contains(fmt.Sprint(err), "internal topics") {
				t.Errorf("%s: %v", action, err)
			}
		}
	})
}

func TestMoveKeepsAReplicaThatAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory(t, "2.6", time.Second)
		defer time.Sleep(time.Minute) // clients end in the background
		r.check(r.cluster.CreateTopic(r.Context(), cluster.Topic{Name: "t", Partitions: 1, Replication: 3}))
		r.do("crash", "broker=20")
		const refusal = "of those that stay, [20], none answers"
		if _, err := r.Plan(t.Context(), "move", must(url.ParseQuery("partition=t-0&replicas=20"))); !strings.Contains(fmt.Sprint(err), refusal) {
			t.Errorf("got %v, want %q", err, refusal)
		}
		r.do("move", "partition=t-0&replicas=7,8")
	})
}

func TestAMoveThatCannotFitIsRefused(t *testing.T) {
	onDisk := func(o *cluster.ClusterOptions) {
		for i := range o.Brokers {
			b := &o.Brokers[i]
			b.LogDirs = []string{t.TempDir()}
			b.Broker.Logs.Dirs = b.LogDirs
		}
	}
	t.Setenv(testhook.DiskSpaceVariable, "1000000 10")
	synctest.Test(t, func(t *testing.T) {
		r := inMemory(t, "3.9", time.Second, onDisk)
		r.check(r.cluster.CreateTopic(t.Context(), cluster.Topic{Name: "t", Partitions: 1, Replication: 1}))
		const move = "partition=t-0&replicas=7,8,20"
		r.plan("move", move) // an empty partition fits
		access := r.cluster.ClientAccess()
		producer := must(kgo.NewClient(kgo.SeedBrokers(access.Brokers...), kgo.Dialer(access.Dial), kgo.DisableIdempotentWrite()))
		defer producer.Close()
		r.check(producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr())
		_, err := r.Plan(t.Context(), "move", must(url.ParseQuery(move)))
		if text := fmt.Sprint(err); !strings.Contains(text, "would-fill-disk") || strings.Contains(text, "--force") {
			t.Error(err)
		}
	})
}

// leaveShorterFirst leaves t-0 without a leader. Its first live replica has one record, and the second has two.
func (r *rig) leaveShorterFirst() (longer kafka.BrokerID) {
	tp := kafka.TopicPartition{Topic: "t"}
	r.check(r.cluster.CreateTopic(r.Context(), cluster.Topic{Name: "t", Partitions: 1, Replication: 3}))
	state, _ := r.cluster.Leadership(tp)
	replicas, access := state.ISR, r.cluster.ClientAccess()
	for _, id := range replicas {
		producer := must(kgo.NewClient(kgo.SeedBrokers(access.Brokers...), kgo.Dialer(access.Dial), kgo.DisableIdempotentWrite()))
		r.check(producer.ProduceSync(r.Context(), &kgo.Record{Topic: "t"}).FirstErr())
		producer.Close()
		r.do("kill", fmt.Sprint("broker=", id))
		testenv.Eventually(r, "the leader is replaced", func() bool { state, _ := r.cluster.Leadership(tp); return state.Leader != id })
	}
	for _, id := range replicas[:2] {
		r.do("start", fmt.Sprint("broker=", id))
	}
	time.Sleep(time.Second) // virtual: the brokers get their metadata
	return replicas[1]
}

func TestUncleanElectionTakesTheLongestLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory(t, "2.6", time.Second)
		defer time.Sleep(time.Minute) // clients end in the background
		longer := r.leaveShorterFirst()
		if note := r.plan("elect", "type=unclean").Note; !strings.HasPrefix(note, "An unclean election loses the records") {
			t.Errorf("the plan lacks the command's notes, which also warn of diverged logs: %s", note)
		}
		r.do("elect", "type=unclean")
		if state, _ := r.cluster.Leadership(kafka.TopicPartition{Topic: "t"}); state.Leader != longer {
			t.Errorf("broker %d leads, want broker %d", state.Leader, longer)
		}
	})
}

func TestUncleanElectionWithoutBrokersFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory(t, "2.6", time.Second)
		defer time.Sleep(time.Minute) // clients end in the background
		r.leaveShorterFirst()
		p := r.plan("elect", "type=unclean")
		for _, id := range must(r.cluster.Healthy(t.Context())) {
			r.do("kill", fmt.Sprint("broker=", id))
		}
		if _, err := p.Run(t.Context()); !strings.Contains(fmt.Sprint(err), "ask the controller") {
			t.Errorf("got %v", err)
		}
	})
}

func TestNoActionDeletesAReplicaWhileTheISRIsEmpty(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory(t, "2.6", time.Second)
		r.check(r.cluster.CreateTopic(r.Context(), cluster.Topic{Name: "t", Partitions: 1, Replication: 3}))
		for path, data := range map[string]string{
			"/brokers/topics/t":                    `{"version":2,"partitions":{"0":[7,8,20]},"adding_replicas":{"0":[20]}}`,
			"/brokers/topics/t/partitions/0/state": `{"controller_epoch":1,"leader":-1,"version":1,"leader_epoch":9,"isr":[]}`,
		} {
			r.do("write-znode", url.Values{"path": {path}, "data": {data}, "version": {"0"}}.Encode())
		}
		for action, query := range map[string]url.Values{
			"move":        {"partition": {"t-0"}, "replicas": {"7,8"}},
			"write-znode": {"path": {"/admin/reassign_partitions"}, "data": {`{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[7,8]}]}`}},
		} {
			if _, err := r.Plan(t.Context(), action, query); !strings.Contains(fmt.Sprint(err), "the ISR is empty") {
				t.Errorf("%s: %v", action, err)
			}
		}
	})
}
