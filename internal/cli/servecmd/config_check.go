package servecmd

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// checkServerKeys is like CheckRefusedKeys, and also checks the listeners, id and retention of a server.
func checkServerKeys(c *config.Config, parts configkeys.Parts) error {
	if err := cmdutil.CheckRefusedKeys(c, parts); err != nil {
		return err
	}
	if parts&configkeys.SecuredFixture != 0 { // package fixture has checked its listeners
		return checkRetention(c)
	}
	for _, l := range c.Listeners {
		if parts&(configkeys.ManyBrokers|configkeys.Dev) != 0 && l.Protocol != kafka.Plaintext.String() {
			return refuseProtocol(c.Lookup("listeners"), l.Protocol)
		}
	}
	plaintext := kafka.Plaintext.String()
	switch protocol := cmp.Or(c.ListenerProtocols[plaintext], plaintext); {
	case parts&(configkeys.ManyBrokers|configkeys.Dev) != 0 && protocol != plaintext:
		return refuseProtocol(c.Lookup("listener.security.protocol.map"), protocol)
	case parts&configkeys.OneBroker != 0:
		return cmp.Or(checkBrokerID(c), checkBrokerListeners(c), checkRetention(c), checkMigration(c))
	case parts&configkeys.Brokers != 0:
		return checkRetention(c)
	case parts&configkeys.Run != 0:
		return checkControllerListeners(c)
	}
	return nil
}

func refuseProtocol(s config.Setting, protocol string) error {
	return s.Refuse("the command chooses the listeners of these brokers, so "+protocol+" would not be served",
		"remove the key and use dev --secure, or give it to dev --fixture or to broker --config without --ids")
}

// refuseLogDirs is for the commands that ignore log.dirs. Whoever types that key expects the records to outlast
// the process. A server.properties always has it, so there it only causes a warning.
func refuseLogDirs(c *config.Config, remedy string) error {
	for _, key := range []string{"log.dirs", "log.dir"} {
		if s := c.Lookup(key); s.Value != "" && setByFlag(c, key) {
			return s.Refuse("these brokers would not keep their records there", remedy)
		}
	}
	return nil
}

// checkBrokerID rejects an id in the range of generated ids, and a missing id if none is
// generated. It does not apply to run, which never registers as a broker.
func checkBrokerID(c *config.Config) error {
	generate, _ := kafka.ParseBool(c.Lookup("broker.id.generation.enable").Value)
	switch id := c.Lookup("broker.id"); {
	case generate && c.BrokerID > reservedIDs(c):
		return id.Refuse("ids above reserved.broker.max.id are generated for other brokers",
			"give a smaller id, raise reserved.broker.max.id, or set broker.id.generation.enable=false")
	case !generate && c.BrokerID < 0:
		return id.Refuse("no id is generated with broker.id.generation.enable=false", "give an id of 0 or more")
	}
	return nil
}

// reservedIDs returns reserved.broker.max.id, which CheckValues has accepted.
func reservedIDs(c *config.Config) int32 {
	n, _ := strconv.ParseInt(c.Lookup("reserved.broker.max.id").Value, 10, 32)
	return int32(n)
}

// checkBrokerListeners makes sure that other brokers and the controller can reach a broker.
func checkBrokerListeners(c *config.Config) error {
	plaintext := kafka.Plaintext.String()
	var names []string
	for _, l := range c.AdvertisedListeners {
		names = append(names, l.Name)
	}
	if names == nil {
		names = []string{plaintext}
	}
	between, remedy := interBrokerListener(c), "give one of "+strings.Join(names, ", ")
	control, kraft, host := c.Lookup("control.plane.listener.name"), c.Lookup("controller.listener.names"), c.Lookup("host.name")
	switch {
	case !slices.Contains(names, between) && c.Given("security.inter.broker.protocol"):
		return c.Lookup("security.inter.broker.protocol").Refuse("no listener of this name is advertised", "add one, or give inter.broker.listener.name instead")
	case !slices.Contains(names, between):
		return c.Lookup("inter.broker.listener.name").Refuse("brokers would use the listener "+between+", which is not advertised", remedy)
	case c.ControlPlaneListener == between:
		return control.Refuse("brokers use this listener among themselves", "give another one, or leave it out")
	case c.ControlPlaneListener != "" && !slices.Contains(names, c.ControlPlaneListener):
		return control.Refuse("no such listener is advertised", remedy)
	case kraft.Value != "" && !migrating(c):
		return kraft.Refuse("must be empty when not running in KRaft mode", "remove the key, or set "+migrationKey+"=true")
	case host.Value != "" && !c.Given("listeners"):
		return host.Refuse("this old key is not read, so the broker would listen on all interfaces", "give listeners=PLAINTEXT://HOST:PORT")
	}
	return nil
}

// checkRetention refuses a retention of zero for all topics, as Kafka does.
func checkRetention(c *config.Config) error {
	for _, key := range []string{"log.retention.ms", "log.retention.minutes", "log.retention.hours"} {
		if s := c.Lookup(key); kafka.LongConfig.Understood(s.Value) == "0" {
			return s.Refuse("all records would be deleted at once", "give -1 for no limit, or at least 1")
		} else if c.Given(key) {
			break // it hides the larger units
		}
	}
	return nil
}

// checkControllerListeners rejects advertised listeners without listeners, and listeners on
// which secured brokers cannot reach the controller.
func checkControllerListeners(c *config.Config) error {
	if len(c.AdvertisedListeners) > 0 && !c.Given("listeners") {
		return c.Lookup("advertised.listeners").Refuse("nothing listens there", "give listeners too")
	}
	between := interBrokerListener(c)
	if len(c.Listeners) > 0 && c.ControlPlaneListener == "" && between != kafka.Plaintext.String() &&
		!slices.ContainsFunc(c.Listeners, func(l config.Endpoint) bool { return l.Name == between }) {
		return c.Lookup("listeners").Refuse("brokers reach the controller on the listener "+between+", which is missing", "add "+between+"://HOST:PORT")
	}
	return nil
}
