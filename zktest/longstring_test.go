package zktest_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/wire"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// A znode holds a megabyte, but a string in Kafka's protocol only 32,767 bytes.
func TestDescribingTooLongASettingClosesOnlyThatConnection(t *testing.T) {
	settings := zkpaths.EncodeConfig(map[string]string{"leader.replication.throttled.replicas": strings.Repeat("0:1,", 10_000) + "0:1"})
	for _, version := range []int16{1, 4} { // the second is flexible
		log, hook := test.NewNullLogger()
		c := zktest.StartCluster(t, zktest.Brokers(1), zktest.Release("3.9"), zktest.SessionTimeout(longSession), zktest.Log(log),
			zktest.Topic("short", 1, 1), zktest.Topic("long", 1, 1))
		session, _ := connect(t, c.ZooKeeper, longSession, c.ZooKeeper.DialTimeout)
		if _, err := session.Set(zkpaths.TopicConfigPath("long"), settings, -1); err != nil {
			t.Fatal(err)
		}
		describe := func(topic string) error {
			conn, err := wire.Dial(t.Context(), c.Bootstrap()[0], wire.DialOptions{})
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			resource := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic}
			_, err = conn.Request(t.Context(), &kmsg.DescribeConfigsRequest{Version: version, Resources: []kmsg.DescribeConfigsRequestResource{resource}})
			return err
		}
		if describe("long") == nil {
			t.Errorf("v%d: the long setting was described", version)
		}
		explains := func(e *logrus.Entry) bool { return e.Message == "connection closed: the answer cannot be sent" }
		testenv.Eventually(t, "a line in the log", func() bool { return slices.ContainsFunc(hook.AllEntries(), explains) })
		if err := describe("short"); err != nil {
			t.Errorf("v%d: another topic: %v", version, err)
		}
	}
}
