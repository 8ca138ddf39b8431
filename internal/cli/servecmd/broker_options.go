package servecmd

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/logdirs"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// defaultsOfRelease applies the defaults of older releases (spec/broker.md §11.1) to a broker
// that was started with --config.
func defaultsOfRelease(c *config.Config, o *brokernode.BrokersOptions) {
	release := o.Brokers[0].Broker.Release
	if !o.Brokers[0].LikeReal {
		return
	}
	if release.Less(kafka.ProtocolVersion{Major: 2, Minor: 5}) && !c.Given("zookeeper.session.timeout.ms") {
		o.ZooKeeper.SessionTimeout = 6 * time.Second
	}
	if o.Candidate == nil {
		return
	}
	if release.Less(kafka.V0_11_0IV0) && !c.Given("unclean.leader.election.enable") {
		o.Candidate.Rules.UncleanElection = true
	}
}

// With --ids, controlled shutdown gives up sooner than Kafka's three tries of five seconds.
const (
	idsRetryBackoff    = 500 * time.Millisecond
	idsShutdownTimeout = 4500 * time.Millisecond
)

func plansOfIDs(list string, portBase int, profile string, c *config.Config) ([]brokernode.BrokerOptions, error) {
	ids, err := cmdutil.ParseIDs(list)
	if err != nil {
		return nil, err
	}
	release, err := parseProfile(profile)
	if err != nil {
		return nil, err
	}
	v, err := cmdutil.ProtocolVersion(c)
	if err != nil {
		return nil, err
	}
	var all []brokernode.BrokerOptions
	for _, id := range ids {
		port := 0
		if portBase != 0 {
			if port = portBase + int(id); port < 1 || port > 65535 {
				return nil, cmdutil.UsageError("--port-base %d: broker %d would have port %d", portBase, id, port)
			}
		}
		name := kafka.Plaintext.String()
		p := brokernode.BrokerOptions{
			Bind:     []string{net.JoinHostPort("127.0.0.1", strconv.Itoa(port))},
			Broker:   brokerOptions(c, id, v, []kafka.Endpoint{{Listener: name, Host: "127.0.0.1", Port: int32(port)}}),
			Settings: sharedSettings(c, configkeys.ManyBrokers|configkeys.ZooKeeperClient),
		}
		p.Broker.Release, p.OffersRelease = release, true
		p.Broker.LaterRequests = true
		p.Settings = p.Settings.ForBrokers(len(ids))
		if !c.Given("controlled.shutdown.retry.backoff.ms") {
			p.Broker.ControlledShutdown.RetryBackoff = idsRetryBackoff
		}
		all = append(all, p)
	}
	return all, nil
}

func planOfConfig(c *config.Config) ([]brokernode.BrokerOptions, error) {
	v, err := cmdutil.ProtocolVersion(c)
	if err != nil {
		return nil, err
	}
	p := brokernode.BrokerOptions{LikeReal: true, Settings: brokerSettings(c)}
	p.LogDirs = p.Settings.Logs().Dirs // log.dirs, or log.dir
	if err := logdirs.CheckPlatform(p.LogDirs); err != nil {
		return nil, err
	}
	bind := c.Listeners
	if len(bind) == 0 {
		name := kafka.Plaintext.String()
		bind = []config.Endpoint{{Name: name, Protocol: name, Port: 9092}} // Kafka's default of listeners
	}
	var advertised []kafka.Endpoint
	for _, l := range bind {
		p.Bind = append(p.Bind, hostPort(l))
		e := endpointOf(l)
		for _, a := range c.AdvertisedListeners {
			if a.Name == l.Name {
				e.Host, e.Port = a.Host, int32(a.Port)
			}
		}
		if e.Host, err = nodenet.ReachableHost(e.Host); err != nil {
			return nil, fmt.Errorf("listener %s: %w; give advertised.listeners", l, err)
		}
		advertised = append(advertised, e)
	}
	p.Broker = brokerOptions(c, kafka.BrokerID(c.BrokerID), v, advertised)
	p.Broker.Release = brokers.ReleaseOf(v) // a configuration names only the protocol version
	p.Migration, err = migrationOptions(c)
	return []brokernode.BrokerOptions{p}, err
}

func brokerOptions(c *config.Config, id kafka.BrokerID, v kafka.ProtocolVersion, advertised []kafka.Endpoint) brokers.Options {
	o := brokers.Options{
		ID: id, Endpoints: advertised, Rack: c.Rack, HasRack: c.Rack != "", Version: v, InterBrokerListener: interBrokerListener(c),
		ControlledShutdown: brokers.ControlledShutdownOptions{Disabled: !c.ControlledShutdown || c.ControlledRetries == 0, MaxRetries: c.ControlledRetries,
			RetryBackoff: c.ControlledRetryBackoff},
	}
	setReplicaTimes(c, &o)
	return o
}

// interBrokerListener returns the name of the listener that brokers use among themselves.
func interBrokerListener(c *config.Config) string {
	return cmp.Or(c.InterBrokerListener, strings.ToUpper(c.Lookup("security.inter.broker.protocol").Value), kafka.Plaintext.String())
}

// setReplicaTimes copies the times of batching, and the replica timeouts that were set; the others keep
// the release's defaults.
func setReplicaTimes(c *config.Config, o *brokers.Options) {
	o.Announcements = batchingTimes(c)
	if c.Given("replica.lag.time.max.ms") {
		o.ReplicaLagTimeMax = c.ReplicaLag
	}
	if c.Given("replica.fetch.wait.max.ms") {
		o.ReplicaFetchWait = c.ReplicaFetchWait
	}
}

// brokerSettings returns the configured keys that are Kafka's, and zkc.unkind.
func brokerSettings(c *config.Config) brokerport.Settings {
	all := brokerport.Settings{}
	for _, name := range c.GivenKeys() {
		if k, _ := configkeys.Find(name); !k.Is(configkeys.Own) || name == configkeys.Unkind {
			all[name] = c.Lookup(name).Value
		}
	}
	return all
}

// sharedSettings is like brokerSettings for brokers whose ids, ports, directories and release
// the command chooses. It omits the file's values for those.
func sharedSettings(c *config.Config, parts configkeys.Parts) brokerport.Settings {
	all := brokerSettings(c)
	maps.DeleteFunc(all, func(name, _ string) bool {
		k, _ := configkeys.Find(name)
		return k.By != 0 && k.By&(parts|configkeys.Controller|configkeys.Port) == 0
	})
	if all[protocolKey] != c.InterBrokerProtocol { // see applyProfile
		delete(all, protocolKey)
	}
	return all
}

func keepRecords(all []brokernode.BrokerOptions) {
	for i := range all {
		all[i].KeepRecords()
	}
}
