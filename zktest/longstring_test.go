package zktest_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// A znode holds a megabyte, but a string in Kafka's protocol only 32,767 bytes. The answers are those of Kafka 3.9.1.
func TestDescribingTooLongASettingFailsEveryResource(t *testing.T) {
	settings := zkpaths.EncodeConfig(map[string]string{"leader.replication.throttled.replicas": strings.Repeat("0:1,", 10_000) + "0:1"})
	for _, version := range []int16{1, 4} { // the second is flexible
		log, hook := test.NewNullLogger()
		c := zktest.StartCluster(t, zktest.Brokers(1), zktest.Release("3.9"), zktest.SessionTimeout(longSession), zktest.Log(log),
			zktest.Topic("short", 1, 1), zktest.Topic("long", 1, 1))
		session, _ := connect(t, c.ZooKeeper, longSession, c.ZooKeeper.DialTimeout)
		if _, err := session.Set(zkpaths.TopicConfigPath("long"), settings, -1); err != nil {
			t.Fatal(err)
		}
		conn, err := wire.Dial(t.Context(), c.Bootstrap()[0], wire.DialOptions{})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		expect := func(code kafka.ErrorCode, keys []string, topics ...string) {
			t.Helper()
			req := &kmsg.DescribeConfigsRequest{Version: version}
			for _, topic := range topics {
				req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: keys})
			}
			resp, err := req.RequestWith(t.Context(), conn)
			if err != nil || len(resp.Resources) != len(topics) {
				t.Fatalf("v%d, %v: %+v, %v", version, topics, resp, err)
			}
			for i, r := range resp.Resources {
				if r.ResourceName != topics[i] || kafka.ErrorCode(r.ErrorCode) != code {
					t.Errorf("v%d, %v: %s has the error %d, want %v", version, topics, r.ResourceName, r.ErrorCode, code)
				}
			}
		}
		expect(kafka.UnknownServerError, nil, "short", "long", "missing")
		expect(kafka.NoError, nil, "short")
		expect(kafka.NoError, []string{"retention.ms"}, "short", "long")
		if !slices.ContainsFunc(hook.AllEntries(), func(e *logrus.Entry) bool { return strings.Contains(e.Message, "32767 bytes") }) {
			t.Errorf("v%d: the log does not give the reason", version)
		}
	}
}
