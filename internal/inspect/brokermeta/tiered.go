package brokermeta

import (
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// FatalSettings returns the settings that only the brokers' answers show to be fatal. A broker without
// tiered storage exits at startup if any topic enables it, even a topic of which it has no replica.
func (c *Cluster) FatalSettings(zk *zkmeta.Cluster) (all []zkmeta.FatalSetting) {
	lacking := c.withoutTieredStorage()
	if lacking == nil {
		return nil
	}
	for i := range zk.Topics {
		t := &zk.Topics[i]
		if on, _ := kafka.ParseBool(t.Config.Payload[kafka.RemoteStorage]); on {
			all = append(all, zkmeta.FatalSetting{Path: zkpaths.TopicConfigPath(t.Name), Key: kafka.RemoteStorage,
				Why: "true needs " + zkmeta.TieredSystem + "=true in server.properties", Brokers: lacking})
		}
	}
	return all
}

// withoutTieredStorage returns the brokers whose release has tiered storage, and who have said that it is off.
func (c *Cluster) withoutTieredStorage() (lacking []kafka.BrokerID) {
	if c == nil {
		return nil
	}
	for _, b := range c.Brokers {
		value, _ := b.Static(zkmeta.TieredSystem)
		on, known := kafka.ParseBool(value)
		if known && !on && b.Release.AtLeast(configkeys.TopicKeySince(kafka.RemoteStorage)) {
			lacking = append(lacking, b.ID)
		}
	}
	return lacking
}
