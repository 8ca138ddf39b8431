package servecmd

import (
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftregistration"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	migrationKey = "zookeeper.metadata.migration.enable"
	votersKey    = "controller.quorum.voters"
	bootstrapKey = "controller.quorum.bootstrap.servers"
	heartbeatKey = "broker.heartbeat.interval.ms"
)

func migrating(c *config.Config) bool {
	on, _ := kafka.ParseBool(c.Lookup(migrationKey).Value)
	return on
}

// checkMigration refuses what a real broker refuses in migration mode, in words that match
// Kafka's messages (docs/kraft.md#emulated-brokers).
func checkMigration(c *config.Config) error {
	if !migrating(c) {
		return nil
	}
	if c.BrokerID < 0 {
		return c.Lookup(migrationKey).Refuse("broker.id generation is incompatible with ZooKeeper migration", "set broker.id to the id in meta.properties")
	}
	if _, err := migrationOptions(c); err != nil {
		return err
	}
	version, err := cmdutil.ProtocolVersion(c)
	if err != nil {
		return err
	}
	names, protocol := c.Lookup("controller.listener.names"), c.Lookup("inter.broker.protocol.version")
	listener, _, _ := strings.Cut(names.Value, ",") // brokers use the first
	listener = strings.ToUpper(strings.TrimSpace(listener))
	switch security := c.ListenerProtocols[listener]; {
	case listener == "":
		return names.Refuse("must not be empty when running in ZooKeeper migration mode", "give the name of the KRaft controllers' listener")
	case kraftregistration.Level(version) == 0:
		return protocol.Refuse("cannot enable ZooKeeper migration", "set it to 3.4 or higher, and equal to the quorum's metadata.version")
	case len(brokerSettings(c).Logs().Dirs) > 1 && version.Less(kafka.ProtocolVersion{Major: 3, Minor: 7, IV: 2}):
		return protocol.Refuse("cannot enable ZooKeeper migration with multiple log directories", "set it to 3.7-IV2 or higher")
	case security == "":
		return names.Refuse("the listener has no security protocol", "add "+listener+":PLAINTEXT to listener.security.protocol.map")
	}
	return nil
}

// migrationOptions returns the options of migration mode, or nil if it is off.
func migrationOptions(c *config.Config) (*brokernode.MigrationOptions, error) {
	if !migrating(c) {
		return nil, nil
	}
	ms, _ := strconv.Atoi(strings.TrimSpace(c.Lookup(heartbeatKey).Value))
	if ms < 1 {
		return nil, c.Lookup(heartbeatKey).Refuse("the interval must be positive", "remove the key to get the default")
	}
	o := &brokernode.MigrationOptions{Heartbeat: time.Duration(ms) * time.Millisecond}
	for _, list := range []struct{ key, form string }{{votersKey, "ID@HOST:PORT"}, {bootstrapKey, "HOST:PORT"}} {
		s := c.Lookup(list.key)
		for item := range strings.FieldsFuncSeq(s.Value, func(r rune) bool { return r == ',' || r == ' ' }) {
			address, ok := controllerAddress(item, list.key == votersKey)
			if !ok {
				return nil, s.Refuse(strconv.Quote(item)+" is not a controller's address", "give "+list.form+", separated by commas")
			}
			o.Controllers = append(o.Controllers, address)
		}
	}
	if len(o.Controllers) == 0 {
		return nil, c.Lookup(migrationKey).Refuse("either "+bootstrapKey+" or "+votersKey+" must contain a parseable set of controllers",
			"give "+votersKey+"=ID@HOST:PORT")
	}
	return o, nil
}

// controllerAddress returns the HOST:PORT in item, which starts with ID@ if withID is set.
func controllerAddress(item string, withID bool) (address string, ok bool) {
	if withID {
		var id string
		id, item, _ = strings.Cut(item, "@")
		if _, err := strconv.ParseUint(id, 10, 31); err != nil {
			return "", false
		}
	}
	host, port, _ := net.SplitHostPort(item)
	_, err := strconv.ParseUint(port, 10, 16)
	return item, err == nil && host != "" && !strings.Contains(host, "@")
}
