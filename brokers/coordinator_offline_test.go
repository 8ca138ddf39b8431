package brokers_test

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/groups"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A coordinator whose disk fails must send its clients elsewhere. It must not answer from a part of its log, or a
// consumer would find no offset and start over. t-0 is on the broker's other disk, and goes on working.
func TestDiskFailsUnderACoordinator(t *testing.T) {
	for _, topic := range []string{groups.Topic, kafka.TransactionTopic} {
		for _, when := range []string{"writing", "loading"} {
			t.Run(topic+"/"+when, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { failDiskUnderCoordinator(t, topic, when == "loading") })
			})
		}
	}
}

func failDiskUnderCoordinator(t *testing.T, topic string, whileLoading bool) {
	logs := &brokers.LogOptions{Dirs: []string{t.TempDir(), t.TempDir()}}
	c := newClusterOf(t, func(b *brokers.Options) {
		b.Version, b.Logs, b.Groups = kafka.V3_9IV0, logsOf(logs, b.ID), new(groups.DefaultOptions())
	}, nil)
	defer c.end(t)
	write := func(id kafka.BrokerID) kafka.ErrorCode {
		if topic == groups.Topic {
			return commit(c.host.Node(id), 41)
		}
		answer := coordinateTransaction(c.host.Node(id), &kmsg.InitProducerIDRequest{TransactionalID: new("id"), TransactionTimeoutMillis: 60000})
		return kafka.ErrorCode(answer.(*kmsg.InitProducerIDResponse).ErrorCode)
	}
	first := kafka.BrokerID(1)
	if whileLoading {
		first = 2
	}
	c.internalTopic(t, topic, first, 0)
	if code := write(first); code != kafka.NoError {
		t.Fatal(code)
	}
	time.Sleep(time.Second)
	synctest.Wait()
	if err := os.Truncate(filepath.Join(logs.Dirs[1], "1", topic+"-0", "00000000000000000000.log"), 0); err != nil {
		t.Fatal(err)
	}

	if whileLoading {
		c.internalTopic(t, topic, 1, 1)
	} else if code := write(1); code != kafka.NotCoordinator { // the followers' fetches find the damage
		t.Errorf("the write that meets the damage: %s", code)
	}
	synctest.Wait()
	if g := c.gauges(t); g.OfflineLogDirectoryCount != 1 || g.OfflineReplicaCount != 1 {
		t.Errorf("%d directories and %d replicas are offline", g.OfflineLogDirectoryCount, g.OfflineReplicaCount)
	}
	if code := write(1); code != kafka.NotCoordinator {
		t.Errorf("the next write: %s", code)
	}
	mustProduce(t, c, 1, "a")
}
