package zktest_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	logtest "github.com/sirupsen/logrus/hooks/test"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/zktest"
)

const protocolsKey = "group.coordinator.rebalance.protocols"

func TestConsumerProtocolKeys(t *testing.T) {
	t.Parallel()
	on, fixture := zktest.ConsumerProtocol(), zktest.Fixture()
	for name, tc := range map[string]struct {
		options []zktest.Option
		newest  int16 // version of both requests
		warning string
	}{
		"off by default":      {[]zktest.Option{fixture}, 0, ""},
		"on":                  {[]zktest.Option{fixture, on}, 1, ""},
		"the oldest release":  {[]zktest.Option{zktest.Release("3.7"), on}, 1, ""},
		"no fixture":          {[]zktest.Option{on}, 0, "Kafka 3.7 or later"},
		"an old protocol":     {[]zktest.Option{fixture, on, zktest.ProtocolVersion("2.7")}, 0, "Kafka 3.7 or later"},
		"a key without it":    {[]zktest.Option{fixture, zktest.Set("group.consumer.max.size", "2")}, 0, "max.size has no effect without"},
		"no records":          {[]zktest.Option{fixture, on, zktest.WithoutRecords()}, 0, "keep no records"},
		"streams":             {[]zktest.Option{fixture, zktest.Set(protocolsKey, "classic, consumer,streams")}, 1, "no streams groups"},
		"a migration policy":  {[]zktest.Option{fixture, on, zktest.Set("group.consumer.migration.policy", "upgrade")}, 1, "acts as disabled"},
		"bounds of the times": {[]zktest.Option{fixture, on, zktest.Set("group.consumer.min.session.timeout.ms", "45000")}, 1, ""},

		// Kafka accepts these values. Here they turn the protocol off, with a warning.
		"a late heartbeat":  {[]zktest.Option{fixture, on, zktest.Set("group.consumer.heartbeat.interval.ms", "10000")}, 0, "below group.consumer.session.timeout.ms=10000"},
		"a custom assignor": {[]zktest.Option{fixture, on, zktest.Set("group.consumer.assignors", "com.example.Mine")}, 0, "custom classes"},

		"an assignor's class": {[]zktest.Option{fixture, on,
			zktest.Set("group.consumer.assignors", "org.apache.kafka.coordinator.group.assignor.RangeAssignor")}, 1, ""},
	} {
		t.Run(name, func(t *testing.T) {
			log, hook := logtest.NewNullLogger()
			synctest.Test(t, func(t *testing.T) {
				c, err := zktest.NewCluster(t.Context(), append(tc.options, zktest.InMemory(), zktest.Log(log))...)
				check(t, err)
				t.Cleanup(func() { check(t, c.Close()) })
				req := &kmsg.ApiVersionsRequest{ClientSoftwareName: "test", ClientSoftwareVersion: "1"}
				resp := askOnce[*kmsg.ApiVersionsResponse](t.Context(), t, c.Client(t, ""), 1, req)
				newest := map[kmsg.Key]int16{}
				for _, k := range resp.ApiKeys {
					newest[kmsg.Key(k.ApiKey)] = k.MaxVersion
				}
				if a, b := newest[kmsg.ConsumerGroupHeartbeat], newest[kmsg.ConsumerGroupDescribe]; a != tc.newest || b != tc.newest {
					t.Errorf("the newest versions are %d and %d, want %d", a, b, tc.newest)
				}
			})
			var warnings string
			for _, e := range hook.AllEntries() {
				if strings.Contains(e.Message, "group.co") {
					warnings += e.Message
				}
			}
			if (warnings == "") != (tc.warning == "") || !strings.Contains(warnings, tc.warning) {
				t.Errorf("the warnings are %q, want %q", warnings, tc.warning)
			}
		})
	}
}

// Kafka 3.9.1 refuses each of these lists too.
func TestInvalidGroupProtocolsAreRefused(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]string{
		"consumer":         "lacks classic",
		"classic,comsumer": `"comsumer" is not a group protocol`,
		"CLASSIC":          `"CLASSIC" is not a group protocol`,
		"classic,":         `"" is not a group protocol`,
		"":                 `"" is not a group protocol`,
	} {
		c, err := zktest.NewCluster(t.Context(), zktest.Fixture(), zktest.InMemory(), zktest.Set(protocolsKey, value))
		if err == nil {
			check(t, c.Close())
		}
		if err == nil || !strings.Contains(err.Error(), protocolsKey) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: the error is %v, want %q", value, err, want)
		}
	}
}

// Kafka 3.9.1 refuses these values, even while the protocol is off.
func TestInvalidConsumerSettingsAreRefused(t *testing.T) {
	t.Parallel()
	for key, value := range map[string]string{
		"group.consumer.heartbeat.interval.ms": "0",
		"group.consumer.session.timeout.ms":    "-1",
		"group.consumer.max.size":              "0",
		"group.consumer.migration.policy":      "never",
	} {
		c, err := zktest.NewCluster(t.Context(), zktest.Fixture(), zktest.InMemory(), zktest.Set(key, value))
		if err == nil {
			check(t, c.Close())
		}
		if err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("%s=%s: the error is %v", key, value, err)
		}
	}
}

func TestRefusedConsumerLearnsThatTheKeyIsNotEnough(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		askOnce[*kmsg.ConsumerGroupHeartbeatResponse](ctx, t, c.Client(t, ""), 1, &kmsg.ConsumerGroupHeartbeatRequest{Group: "g"})
		if timeline := strings.Join(c.Timeline(), "\n"); !strings.Contains(timeline, "also needs Kafka 3.7 or later") {
			t.Errorf("the timeline is\n%s", timeline)
		}
	}, zktest.Fixture(), zktest.ProtocolVersion("2.8"), zktest.ConsumerProtocol())
}
