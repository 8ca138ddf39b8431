package durability_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
)

// Brokers keep the replicas of a topic whose znodes were removed by hand. It goes on
// with its records when its znode is back; under another id their refusal is reported.
func TestRemovedTopicKeepsItsRecords(t *testing.T) {
	t.Parallel()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	log, lines := test.NewNullLogger()
	c := startInProcess(t, 1, "3.9", func(o *cluster.ClusterOptions) { o.Log, o.SessionTimeout = log, time.Minute })
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Seeds()...), kgo.MetadataMinAge(10*time.Millisecond), kgo.DefaultProduceTopic("t"))
	must(cl, err)
	defer cl.Close()
	s := &stage{t: t, c: c}
	s.Topic, s.Admin = "t", kadm.NewClient(cl)
	const path = "/brokers/topics/t"
	remove := func() {
		for _, below := range []string{"/partitions/0/state", "/partitions/0", "/partitions", ""} {
			must(nil, c.zk.Delete(path+below, -1))
		}
		must(nil, c.Await(ctx, func(g controller.Gauges) bool { return g.Topics == 0 }))
	}
	must(s.Admin.CreateTopic(ctx, 1, 1, nil, "t"))
	must(cl.ProduceSync(ctx, kgo.StringRecord("first")).First())

	remove()
	if _, err := s.Admin.CreateTopic(ctx, 1, 1, nil, "t"); !errors.Is(err, kerr.TopicAlreadyExists) {
		t.Fatalf("CreateTopics: %v, want TOPIC_ALREADY_EXISTS", err)
	}
	must(c.zk.Create(path, []byte(`{"version":1,"partitions":{"0":[1]}}`), 0, zk.WorldACL(zk.PermAll)))
	must(nil, s.await(ctx, "the next leader epoch", func() (bool, error) {
		p, err := s.partition(ctx)
		return p.LeaderEpoch == 1, err
	}))
	if r, err := cl.ProduceSync(ctx, kgo.StringRecord("second")).First(); err != nil || r.Offset != 1 {
		t.Fatalf("the second record: offset %d, %v; want 1", r.Offset, err)
	}

	remove()
	must(c.zk.Create(path, []byte(`{"version":3,"partitions":{"0":[1]},"topic_id":"AAAAAAAAAAAAAAAAAAAAMw"}`), 0, zk.WorldACL(zk.PermAll)))
	must(nil, s.await(ctx, "a report with a remedy", func() (bool, error) {
		return slices.ContainsFunc(lines.AllEntries(), func(e *logrus.Entry) bool {
			return fmt.Sprint(e.Data["error"]) == "INCONSISTENT_TOPIC_ID" && e.Data["remedy"] != nil
		}), nil
	}))
}
