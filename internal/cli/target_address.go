package cli

import (
	"cmp"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/config"
	"github.com/zkcontroller/zkcontroller/internal/security/clientconfig"
)

// address is one way to a cluster: ZooKeeper, or bootstrap servers.
type address struct {
	zooKeeper bool
	servers   string
	rank      addressRank
	origin    string              // the name of the flag, variable or file
	client    clientconfig.Config // for bootstrap servers
}

// addressRank orders the sources of an address; the highest is used.
type addressRank int

const (
	rankNone addressRank = iota
	rankFile
	rankVariable
	rankCommandConfig
	rankFlag
)

func (a address) String() string {
	kind := "bootstrap server "
	if a.zooKeeper {
		kind = "ZooKeeper "
	}
	return kind + a.servers + " (from " + a.origin + ")"
}

func addressOf(s config.Setting) address {
	source, origin, _ := strings.Cut(s.Origin, " ")
	if s.Value == "" && source != "flag" {
		return address{}
	}
	return address{servers: s.Value, origin: origin, rank: map[string]addressRank{"file": rankFile, "environment": rankVariable, "flag": rankFlag}[source]}
}

func zooKeeperAddress(c *config.Config) address {
	a := addressOf(c.Lookup("zookeeper.connect"))
	a.zooKeeper = true
	return a
}

// addresses returns those that are configured, by rank. Among equals, ZooKeeper is first.
func addresses(c *config.Config, client clientconfig.Config) []address {
	brokers, ofClient := addressOf(c.Lookup("bootstrap.servers")), address{}
	if len(client.Servers) > 0 && brokers.rank != rankFlag {
		// The credentials are meant for these servers, so the other ones do not get them.
		ofClient = address{servers: strings.Join(client.Servers, ","), rank: rankCommandConfig, origin: client.File, client: client}
	} else if client.File != "" && brokers.rank != rankNone {
		brokers.client, brokers.rank = client, max(brokers.rank, rankCommandConfig)
	}
	all := slices.DeleteFunc([]address{zooKeeperAddress(c), brokers, ofClient}, func(a address) bool { return a.rank == rankNone })
	slices.SortStableFunc(all, func(a, b address) int { return cmp.Compare(b.rank, a.rank) })
	return all
}
