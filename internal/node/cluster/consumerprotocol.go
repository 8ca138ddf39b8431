package cluster

import (
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/consumergroup"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
)

// offerConsumerProtocol turns the group protocol of KIP-848 on in the plans, if their keys ask for it
// and the cluster can have it. The brokers of a cluster share these keys, and a group needs the
// protocol on every broker that may become its coordinator. An unusable value turns it off, with a warning.
func (o ClusterOptions) offerConsumerProtocol(plans []brokernode.BrokerOptions) {
	warn := o.Warn
	if warn == nil {
		warn = func(warning string) { o.Log.Warn(warning) }
	}
	config, warnings, err := consumergroup.Keys(plans[0].Settings).Config()
	for _, warning := range warnings {
		warn(warning)
	}
	const staysOff = "the consumer protocol stays off although " + consumergroup.ProtocolsKey + " names it: "
	if err != nil {
		warn(staysOff + err.Error())
		return
	}
	if config == nil {
		return
	}
	if why := o.whyNoConsumerProtocol(plans); why != "" {
		warn(staysOff + why)
		return
	}
	for i := range plans {
		setConsumerProtocol(&plans[i], config)
	}
}

// setConsumerProtocol copies the options of groups, which other plans may share.
func setConsumerProtocol(p *brokernode.BrokerOptions, config *consumergroup.Config) {
	groups := *p.Broker.Groups
	groups.Consumer = config
	p.Broker.Groups = &groups
}

// expectEarlierConsumers prepares the plan of a broker that a reset is going to start.
func expectEarlierConsumers(p *brokernode.BrokerOptions) {
	if p.Broker.Groups == nil {
		return
	}
	if config := p.Broker.Groups.Consumer; config != nil {
		afterReset := *config
		afterReset.AfterReset = true
		setConsumerProtocol(p, &afterReset)
	}
}

func (o ClusterOptions) whyNoConsumerProtocol(plans []brokernode.BrokerOptions) string {
	switch {
	case o.external != nil && !o.external.temporary:
		return "real brokers that share the ZooKeeper could not coordinate its groups; leave out --zookeeper"
	case o.KRaft != nil:
		return "a migration to KRaft hands the groups to real brokers; use a cluster without --kraft-migration or zktest.KRaftMigration"
	}
	for _, p := range plans {
		switch {
		case p.Broker.Groups == nil:
			return "brokers that keep no records coordinate no groups; let them keep records"
		case p.Broker.Version.Less(consumergroup.Since):
			return "it needs the topic ids and requests of Kafka 3.7 or later, and the brokers' protocol version is " + p.Broker.Version.String() +
				"; choose a later release, with --profile 3.9 or zktest.Release"
		}
	}
	return ""
}
