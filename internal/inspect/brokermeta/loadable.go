package brokermeta

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/rules/loadable"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// KafkaBrokers returns the brokers of Kafka that have told their release along with their Settings. c may be nil.
func (c *Cluster) KafkaBrokers() (brokers []loadable.Broker) {
	if c == nil {
		return nil
	}
	for _, b := range c.Brokers {
		if release, err := kafka.ParseProtocolVersion(b.kafkaRelease); err == nil {
			brokers = append(brokers, loadable.Broker{ID: b.ID, Release: release, Levels: b.levels})
		}
	}
	return brokers
}

// levels puts the values in force in place of the file, since the broker has applied its dynamic settings already.
func (b Broker) levels() setting.Levels {
	inForce := make(map[string]string, len(b.Settings.Value))
	for key, s := range b.Settings.Value {
		inForce[key] = s.Value
	}
	return setting.Levels{File: inForce}
}

// KafkaRelease returns the default of inter.broker.protocol.version, which names a broker's release whatever its file
// says. It returns "" for an emulated broker, and for one older than Kafka 1.1, which reports no defaults.
func KafkaRelease(configs []kmsg.DescribeConfigsResponseResourceConfig) (release string) {
	isKafka := false
	for _, c := range configs {
		// Kafka describes every key that it knows. Emulated brokers describe an unlisted key only if it is set. So
		// one of a later release that lists more keys would be checked like Kafka.
		key, _ := configkeys.OfKafka(c.Name)
		if c.Source == kmsg.ConfigSourceDefaultConfig && !key.Is(configkeys.Listed) {
			isKafka = true
		}
		for _, s := range c.ConfigSynonyms {
			if s.Name == "inter.broker.protocol.version" && s.Source == kmsg.ConfigSourceDefaultConfig && s.Value != nil {
				release = *s.Value
			}
		}
	}
	if !isKafka {
		return ""
	}
	return release
}
