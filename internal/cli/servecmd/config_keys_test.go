package servecmd

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A key changes the options that a command builds if, and only if, the table says that
// the command acts on it. That is what makes the warning and the manual true.
func TestTableSaysWhoActsOnAKey(t *testing.T) {
	notInOptions := []string{
		"fetch.max.bytes", "max.incremental.fetch.session.cache.slots", "max.connections", // read by the port
		"replica.selector.class", "num.io.threads", // the same
		"quota.window.num", "quota.window.size.seconds", "controller.quota.window.num", "controller.quota.window.size.seconds", // likewise
		"broker.id.generation.enable", "reserved.broker.max.id", "listener.security.protocol.map", // decide whether it starts
		migrationKey, votersKey, bootstrapKey, heartbeatKey, "controller.listener.names", // only together; see TestMigrationOptions
	}
	base := optionsWith(t, "broker.rack", "")
	for k := range configkeys.All() {
		if strings.HasPrefix(k.Name, "zookeeper.ssl.") {
			continue // only together; see TestClusterOnLockedZooKeeper
		}
		if strings.HasPrefix(k.Name, "group.consumer.") || k.Name == "group.coordinator.rebalance.protocols" {
			continue // read when the cluster starts; see TestConsumerProtocolKeys in zktest
		}
		if k.Is(configkeys.Own) || k.Security() || slices.Contains(notInOptions, k.Name) || k.By == 0 && !k.Is(configkeys.Listed) {
			continue
		}
		for parts, got := range optionsWith(t, k.Name, unusualValue(k)) {
			if changed, acts := got != base[parts], k.By&parts != 0; changed != acts {
				t.Errorf("%s for parts %08b: options changed: %v, the table says %v", k.Name, parts, changed, acts)
			}
		}
	}
}

func unusualValue(k configkeys.Key) string {
	value, ok := map[string]string{
		"listeners": "PLAINTEXT://127.0.0.1:2", "advertised.listeners": "PLAINTEXT://127.0.0.1:3", "inter.broker.listener.name": "SECOND",
		"inter.broker.protocol.version": "2.8", "compression.type": "gzip", "log.cleanup.policy": "compact",
		"log.message.timestamp.type": "LogAppendTime", "log.cleaner.min.cleanable.ratio": "0.7",
	}[k.Name]
	switch {
	case ok:
		return value
	case k.Type == kafka.BooleanConfig:
		return strconv.FormatBool(k.Default != "true")
	}
	return "777"
}

// optionsWith returns, as text, the options that each command builds if one key is set.
func optionsWith(t *testing.T, key, value string) map[configkeys.Parts]string {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%s: %v", key, err)
		}
	}
	flags := map[string]config.Flag{"zookeeper.connect": {Value: "127.0.0.1:1"}, "zkc.zk.digest": {Value: "a:b"},
		"listeners": {Value: "PLAINTEXT://127.0.0.1:0,SECOND://127.0.0.1:0"}, "listener.security.protocol.map": {Value: "PLAINTEXT:PLAINTEXT,SECOND:PLAINTEXT"}}
	flags[key] = config.Flag{Value: value}
	c, err := config.Load(config.Source{Flags: flags})
	must(err)
	controller, err := controllerOptions(c, nil)
	must(err)
	listeners := controllerListeners(c)
	one, err := planOfConfig(c)
	must(err)
	many, err := plansOfIDs("1", 0, "3.9", c)
	must(err)
	d := (&dev{config: c, brokers: 1, release: kafka.V3_9IV0}).cluster(nil)
	d.Rules.ID = 0 // each broker puts in its own
	broker := func(p brokernode.BrokerOptions) string {
		plain := p.Broker
		p.KeepRecords()
		return fmt.Sprint(plain, p.Bind, p.Broker.Logs, p.Broker.Groups, p.Settings.AutoTopic(), p.Settings.OffsetsTopic(), p.Settings.ProduceBytes(),
			p.Broker.Transactions, p.Settings.TransactionTopic(),
			p.Settings.Throttles(nil, p.Settings))
	}
	return map[configkeys.Parts]string{
		configkeys.Run | configkeys.Controller | configkeys.ZooKeeperClient: fmt.Sprint(controller, listeners),
		(&brokerFlags{controller: true}).parts():                            fmt.Sprint(controller, broker(one[0])),
		(&brokerFlags{idList: "1"}).parts():                                 fmt.Sprint(controller.ZooKeeper, broker(many[0])),
		configkeys.Dev | configkeys.Controller:                              fmt.Sprint(d.Rules, d.SessionTimeout, broker(d.Brokers[0])),
	}
}
