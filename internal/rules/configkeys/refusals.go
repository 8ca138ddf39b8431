package configkeys

import "strings"

// Refusal explains why a key cannot be ignored: it affects access control or where data are stored.
type Refusal struct {
	By             Parts // who refuses it
	Reason, Remedy string
	// only narrows the refused values. Nil refuses all but the default.
	only func(value string) bool
}

const realBrokers = "remove the key to accept that, or use Kafka's brokers"

var refusals = map[string]Refusal{
	"create.topic.policy.class.name": {Port, "Java classes cannot be loaded, so the policy would not check new topics", realBrokers, nil},
	"alter.config.policy.class.name": {Port, "Java classes cannot be loaded, so the policy would not check configuration changes", realBrokers, nil},
	"security.inter.broker.protocol": {ManyBrokers | Dev, "this command sets up its brokers' listeners itself",
		"use broker --config without --ids, dev --secure, or a fixture with a secured listener in listeners", nil},
	"zookeeper.ssl.client.enable": {Dev, "dev connects to its ZooKeeper inside the process, not over TLS",
		"remove the key, or use the commands zookeeper and broker", nil},
	"zookeeper.set.acl": {Dev, "dev sets no ACLs on its znodes", "remove the key; with dev --secure only admin can reach ZooKeeper", nil},
	"process.roles": {Controller | Brokers, "this key configures a KRaft node, and zkcontroller works only with ZooKeeper",
		"give the configuration of a broker in ZooKeeper mode", nil},
	"zookeeper.metadata.migration.enable": {ManyBrokers | Dev, "this command's brokers would not register with your KRaft controllers",
		"use broker --config without --ids, or dev --kraft-migration", nil},
	"remote.log.storage.system.enable": {Brokers, "emulated brokers would neither read nor write tiered storage", realBrokers, nil},
}

// Refused reports whether one of the parts must not start with this value, and why.
// A key for one listener, listener.name.NAME[.MECHANISM].KEY, is treated like KEY.
func Refused(name, value string, parts Parts) (Refusal, bool) {
	_, key := Split(name)
	if byName()[key].By&parts&SecuredFixture != 0 { // it acts on a key that dev otherwise refuses
		return Refusal{}, false
	}
	return refusals[key], refusals[key].applies(key, value, parts)
}

func (r Refusal) applies(key, value string, parts Parts) bool {
	return r.By&parts != 0 && !isNeutral(key, value) && (r.only == nil || r.only(value))
}

// isNeutral reports whether a key that could be refused is empty or has its default.
func isNeutral(name, value string) bool {
	_, refusable := refusalOf(name)
	value = strings.TrimSpace(value)
	return refusable && (value == "" || strings.EqualFold(value, byName()[name].Default))
}

func refusalOf(name string) (Refusal, bool) {
	if r, ok := refusals[name]; ok {
		return r, true
	}
	return securityRefusal(name)
}
