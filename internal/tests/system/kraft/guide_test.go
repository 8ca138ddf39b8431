package kraft

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/guide"
)

// The files of kraft configs and the steps of kraft status take a secured cluster to the
// end of the migration, and it behaves as before.
func TestGuidedMigration(t *testing.T) {
	controllers := 1
	if os.Getenv("TEST_KRAFT") == "full" {
		controllers = 3
	}
	l := newGuideLab(t, 2, controllers)
	admin := kadm.NewClient(l.client("admin"))
	_, err := admin.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:alice").AllowHosts("*").Topics("orders").
		ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpCreate, kadm.OpWrite, kadm.OpRead))
	l.must(err)
	l.behavesAsConfigured("orders")
	acknowledged := l.produce("orders")

	l.follow(guide.StartControllers)
	l.follow(guide.MigrateBroker)
	l.follow(guide.MigrateBroker)
	l.follow(guide.KRaftBroker)
	l.follow(guide.KRaftBroker)
	l.await(guide.Finalize, "")
	l.paste(l.statusLine())

	l.servers[3000].stop()
	l.await(guide.Repair, "controller 3000: down")
	delete(l.servers, 3000)
	l.restart(3000, "migration/1-controllers-migrating/controller-3000.properties")

	for range controllers {
		l.follow(guide.Finalize)
	}
	if s := l.await(guide.Done, ""); !s.Finished {
		t.Errorf("not finished: %+v", s)
	}
	l.paste(l.statusLine())
	l.behavesAsConfigured("orders-later")
	l.readsAll("orders", acknowledged())
}

// A controller that cannot log in to the brokers copies the metadata and keeps writing to
// ZooKeeper, which looks like a healthy dual write there.
func TestGuideSeesAControllerThatCannotLogIn(t *testing.T) {
	l := newGuideLab(t, 1, 1)
	for _, a := range l.await(guide.StartControllers, "").Next.Actions {
		if a.Run != "" {
			l.paste(a.Run)
			continue
		}
		l.restart(3000, l.edit(a.File, "wrong.properties", "listener.name.internal.plain.sasl.jaas.config="+plainLogin+`username="broker" password="old";`))
	}
	l.follow(guide.MigrateBroker)
	l.await(guide.Repair, "broker 1: cut off")
	l.restart(3000, "migration/1-controllers-migrating/controller-3000.properties")
	l.await(guide.KRaftBroker, "")
}

// behavesAsConfigured has alice create a topic, and checks what the controller decides about it.
func (l *guideLab) behavesAsConfigured(topic string) {
	l.Helper()
	ctx, admin, alice, bob := l.Context(), kadm.NewClient(l.client("admin")), l.client("alice"), l.client("bob")
	testenv.Eventually(l, "alice's ACLs on all brokers", func() bool {
		_, err := kadm.NewClient(alice).CreateTopic(ctx, -1, -1, nil, topic)
		return err == nil
	})
	var partitions kadm.PartitionDetails
	testenv.Eventually(l, "the new topic", func() bool {
		topics, _ := admin.ListTopics(ctx, topic)
		partitions = topics[topic].Partitions
		return len(partitions) > 0
	})
	if len(partitions) != 3 || partitions.NumReplicas() != 2 {
		l.Errorf("%s has %d partitions with %d replicas, want 3 with 2", topic, len(partitions), partitions.NumReplicas())
	}
	expect := func(what string, got, want error) {
		if l.Helper(); !errors.Is(got, want) {
			l.Errorf("%s: got %v, want %v", what, got, want)
		}
	}
	expect("alice writes", alice.ProduceSync(ctx, &kgo.Record{Topic: topic}).FirstErr(), nil)
	if err := bob.ProduceSync(ctx, &kgo.Record{Topic: topic}).FirstErr(); err == nil || !strings.Contains(err.Error(), "AUTHORIZATION_FAILED") {
		l.Errorf("bob writes: %v", err)
	}
	_, err := kadm.NewClient(bob).CreateTopic(ctx, -1, -1, nil, topic+"-of-bob")
	expect("bob creates a topic", err, kerr.TopicAuthorizationFailed)
	_, err = admin.DeleteTopic(ctx, topic)
	expect("admin deletes it", err, kerr.TopicDeletionDisabled)
}

// produce writes records until the result is called, which returns the acknowledged ones.
func (l *guideLab) produce(topic string) func() map[string]bool {
	client := l.client("alice", kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	ctx, stop := context.WithCancel(l.Context())
	result := make(chan map[string]bool, 1)
	go func() {
		acknowledged := map[string]bool{}
		for n := 0; ctxtime.Sleep(ctx, 100*time.Millisecond) == nil; n++ {
			if value := fmt.Sprint(n); client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr() == nil {
				acknowledged[value] = true
			}
		}
		result <- acknowledged
	}()
	return func() map[string]bool {
		stop()
		return <-result
	}
}

func (l *guideLab) readsAll(topic string, missing map[string]bool) {
	l.Helper()
	total := len(missing)
	client := l.client("alice", kgo.ConsumeTopics(topic))
	ctx, cancel := context.WithTimeout(l.Context(), testenv.Patience)
	defer cancel()
	for len(missing) > 0 && ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { delete(missing, string(r.Value)) })
	}
	if l.Logf("%d records were acknowledged", total); total == 0 || len(missing) > 0 {
		l.Errorf("%d of them are lost", len(missing))
	}
}
