package zkmeta_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestWhichReleasesASettingStops(t *testing.T) {
	const topic, broker, all = "/config/topics/t", "/config/brokers/2", "/config/brokers/<default>"
	releases := map[string]kafka.ProtocolVersion{"a": kafka.V0_10_2IV0, "b": kafka.V2_4IV1, "c": kafka.V3_9IV0}
	for _, tc := range []struct{ path, key, value, stops string }{
		{topic, "retention.ms", "7d", "abc"},
		{topic, "retention.ms", "", "abc"},
		{topic, "retention.ms", " 1000 ", ""},
		{topic, "retention.ms", "-2", "bc"},
		{topic, "segment.ms", "0", "bc"},
		{topic, "segment.ms", "-1", "abc"},
		{topic, "flush.messages", "0", "c"},
		{topic, "segment.index.bytes", "3", "c"},
		{topic, "segment.index.bytes", "4294967296", "abc"},
		{topic, "cleanup.policy", "compacted", "abc"},
		{topic, "min.insync.replicas", "0", "abc"},
		{topic, "min.cleanable.dirty.ratio", "0.5d", ""},
		{topic, "min.cleanable.dirty.ratio", "50", "abc"},
		{topic, "compression.zstd.level", "high", "c"},
		{topic, "message.format.version", "2.4.1-cp1", ""},
		{topic, "message.format.version", "v2", "abc"},
		{topic, "leader.replication.throttled.replicas", "0:1,", ""},
		{topic, "leader.replication.throttled.replicas", "0-1", "abc"},
		{topic, "remote.storage.enable", "true", ""},
		{topic, "remote.log.copy.disable", "true", "c"},
		{topic, "confluent.placement.constraints", "{}", ""},
		{topic, "retention.hours", "7d", ""},
		{broker, "log.retention.ms", "7d", ""},
		{broker, "log.roll.ms", "7d", ""},
		{broker, "log.roll.ms", "-1", ""},
		{broker, "log.flush.interval.ms", "-1", "bc"},
		{broker, "log.flush.interval.ms", "0", ""},
		{all, "log.roll.jitter.ms", "-1", ""},
		{broker, "leader.replication.throttled.rate", "10MB", "ab"},
		{broker, "leader.replication.throttled.rate", "1000", ""},
		{all, "leader.replication.throttled.rate", "10MB", ""},
		{"/config/brokers/default", "log.retention.ms", "1", "abc"},
		{"/config/clients/t", "retention.ms", "7d", ""},
	} {
		stops := ""
		for _, s := range zkmeta.FatalSettingsAt(tc.path, map[string]string{tc.key: tc.value}) {
			for _, name := range []string{"a", "b", "c"} {
				if s.Stops(releases[name]) {
					stops += name
				}
			}
		}
		equal(t, tc.path+" "+tc.key+"="+tc.value, stops, tc.stops)
	}
}

func TestFatalSettingsOfACluster(t *testing.T) {
	b := treetest.Healthy()
	equal(t, "healthy", read(t, b.Tree).FatalSettings(), nil)
	b.Tree.Put(zkmeta.Znode{Path: "/config/topics/log", Data: zkpaths.EncodeConfig(map[string]string{"segment.ms": "0", "flush.messages": "0", "flush.ms": "1"})})
	b.Tree.Put(zkmeta.Znode{Path: "/config/brokers/2", Data: zkpaths.EncodeConfig(map[string]string{"log.flush.interval.ms": "-1"})})
	c := read(t, b.Tree)
	all := c.FatalSettings()
	equal(t, "settings", slicesx.Map(all, zkmeta.FatalSetting.String), []string{"log.flush.interval.ms: -1 is less than 0 (from Kafka 1.1 on)",
		"flush.messages: 0 is less than 1 (from Kafka 3.3 on)", "segment.ms: 0 is less than 1 (from Kafka 2.0 on)"})
	equal(t, "sure", slicesx.Map(all, c.SurelyStops), []bool{true, false, true})
	equal(t, "broker 1", slicesx.Map(all, func(s zkmeta.FatalSetting) bool { return s.Affects(1) }), []bool{false, true, true})
	equal(t, "broker 2", all[0].Affects(2), true)
}
