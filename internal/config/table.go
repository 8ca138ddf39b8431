package config

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/parse"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/rules/listenerkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// row is a key that has a field in Config: what a good value looks like, and how it
// is stored. Its default and minimum are in internal/rules/configkeys.
type row struct {
	key, want string
	set       func(c *Config, value string) error
}

func hasField(key string) bool {
	return slices.ContainsFunc(table, func(r row) bool { return r.key == key })
}

const (
	aBool  = "true or false"
	aMS    = "a whole number of milliseconds, without a unit"
	someMS = "a whole number of milliseconds, at least 1, without a unit"
	aList  = "NAME://HOST:PORT, separated by commas"
)

// table has the rows in the order in which Settings returns them.
var table = []row{
	{"broker.id", "a whole number of at least 0", whole(math.MaxInt32, func(c *Config) *int32 { return &c.BrokerID })},
	{"listeners", aList, endpoints(func(c *Config) *[]Endpoint { return &c.Listeners })},
	{"advertised.listeners", aList, endpoints(func(c *Config) *[]Endpoint { return &c.AdvertisedListeners })},
	{"listener.security.protocol.map",
		"NAME:PROTOCOL, separated by commas; protocols are PLAINTEXT, SSL, SASL_PLAINTEXT and SASL_SSL", protocolMap},
	{"inter.broker.listener.name", "the name of a listener", text(func(c *Config) *string { return &c.InterBrokerListener })},
	{"control.plane.listener.name", "the name of a listener", text(func(c *Config) *string { return &c.ControlPlaneListener })},
	{"broker.rack", "a name", text(func(c *Config) *string { return &c.Rack })},
	{"inter.broker.protocol.version", "a release such as 2.4, 2.7-IV2 or 0.10.2.2", release},
	{"zookeeper.connect", "HOST:PORT[,HOST:PORT...][/chroot]", zookeeper},
	{"zookeeper.session.timeout.ms", aMS, millis(func(c *Config) *time.Duration { return &c.ZooKeeperSession })},
	{"zookeeper.connection.timeout.ms", aMS, millis(func(c *Config) *time.Duration { return &c.ZooKeeperConnection })},
	{"zookeeper.set.acl", aBool, boolean(func(c *Config) *bool { return &c.ZooKeeperSetACL })},
	{"unclean.leader.election.enable", aBool, boolean(func(c *Config) *bool { return &c.UncleanElection })},
	{"delete.topic.enable", aBool, boolean(func(c *Config) *bool { return &c.DeleteTopics })},
	{"auto.leader.rebalance.enable", aBool, boolean(func(c *Config) *bool { return &c.AutoRebalance })},
	{"leader.imbalance.check.interval.seconds", "a whole number of seconds, at least 1, without a unit",
		duration(time.Second, func(c *Config) *time.Duration { return &c.ImbalanceCheck })},
	{"leader.imbalance.per.broker.percentage", "a whole number of at least 0", whole(math.MaxInt32, func(c *Config) *int { return &c.ImbalancePercent })},
	{"default.replication.factor", "a whole number from 1 to 32767", whole(math.MaxInt16, func(c *Config) *int16 { return &c.DefaultReplication })},
	{"num.partitions", "a whole number of at least 1", whole(math.MaxInt32, func(c *Config) *int32 { return &c.NumPartitions })},
	{"replica.lag.time.max.ms", aMS, millis(func(c *Config) *time.Duration { return &c.ReplicaLag })},
	{"replica.fetch.wait.max.ms", aMS, millis(func(c *Config) *time.Duration { return &c.ReplicaFetchWait })},
	{"min.insync.replicas", "a whole number of at least 1", whole(math.MaxInt32, func(c *Config) *int { return &c.MinInsyncReplicas })},
	{"log.dirs", "directories separated by commas", list(func(c *Config) *[]string { return &c.LogDirs })},
	{"auto.create.topics.enable", aBool, boolean(func(c *Config) *bool { return &c.AutoCreateTopics })},
	{"offsets.topic.num.partitions", "a whole number of at least 1", whole(math.MaxInt32, func(c *Config) *int32 { return &c.OffsetsPartitions })},
	{"offsets.topic.replication.factor", "a whole number from 1 to 32767", whole(math.MaxInt16, func(c *Config) *int16 { return &c.OffsetsReplication })},
	{"controlled.shutdown.enable", aBool, boolean(func(c *Config) *bool { return &c.ControlledShutdown })},
	{"controlled.shutdown.max.retries", "a whole number of at least 0", whole(math.MaxInt32, func(c *Config) *int { return &c.ControlledRetries })},
	{"controlled.shutdown.retry.backoff.ms", aMS, millis(func(c *Config) *time.Duration { return &c.ControlledRetryBackoff })},
	{"bootstrap.servers", "HOST:PORT, separated by commas", text(func(c *Config) *string { return &c.BootstrapServers })},
	{"zkc.admin", "HOST:PORT with a loopback host, such as 127.0.0.1:9097; port 0 takes a free one", loopback},
	{"zkc.log.level", "one of error, warn, info, debug, trace", oneOf(func(c *Config) *string { return &c.LogLevel }, "error", "warn", "warning", "info", "debug", "trace")},
	{"zkc.log.format", "text or json", oneOf(func(c *Config) *string { return &c.LogFormat }, "text", "json")},
	{digestKey, "USER:PASSWORD; better in a file or in ZKC_ZK_DIGEST than elsewhere", digest},
	{"zkc.log.memory.bytes", "a whole number of bytes, without a unit; -1 is no bound, 0 the built-in one", whole(math.MaxInt64, func(c *Config) *int64 { return &c.LogMemory })},
	{"zkc.delete.topic.linger.ms", "milliseconds, 0 or more", millis(func(c *Config) *time.Duration { return &c.DeletionLinger })},
	{configkeys.GuardLostDisks, aBool, boolean(func(c *Config) *bool { return &c.GuardLostDisks })},
	{configkeys.Unkind, aBool, boolean(func(*Config) *bool { return new(bool) })}, // only checked: brokers read it from their settings
	{"zkc.zk.batch", "a whole number of at least 0; 0 is the built-in limit, 1 writes one by one as Kafka does", whole(100_000, func(c *Config) *int { return &c.ZKBatch })},
	{configkeys.ISRChangeCheck, someMS, millis(func(c *Config) *time.Duration { return &c.ISRChangeCheck })},
	{configkeys.ISRChangeLinger, someMS, millis(func(c *Config) *time.Duration { return &c.ISRChangeLinger })},
	{configkeys.ISRChangeMaxDelay, someMS, millis(func(c *Config) *time.Duration { return &c.ISRChangeMaxDelay })},
}

func text(field func(*Config) *string) func(*Config, string) error {
	return func(c *Config, value string) error {
		*field(c) = value
		return nil
	}
}

func oneOf(field func(*Config) *string, allowed ...string) func(*Config, string) error {
	return func(c *Config, value string) error {
		for _, a := range allowed {
			if strings.EqualFold(value, a) {
				*field(c) = a
				return nil
			}
		}
		return fmt.Errorf("not an allowed value")
	}
}

func list(field func(*Config) *[]string) func(*Config, string) error {
	return func(c *Config, value string) error {
		*field(c) = split(value)
		return nil
	}
}

// split splits a comma-separated list as Kafka does: it trims the items and drops empty ones.
func split(value string) []string {
	var out []string
	for _, part := range strings.Split(value, ",") {
		if part = strings.TrimSpace(part); part != "" {
			out = append(out, part)
		}
	}
	return out
}

func boolean(field func(*Config) *bool) func(*Config, string) error {
	return func(c *Config, value string) error {
		switch {
		case strings.EqualFold(value, "true"):
			*field(c) = true
		case strings.EqualFold(value, "false"):
			*field(c) = false
		default:
			return fmt.Errorf("not a boolean")
		}
		return nil
	}
}

func whole[T int | int16 | int32 | int64](hi int64, field func(*Config) *T) func(*Config, string) error {
	return func(c *Config, value string) error {
		n, err := number(value, math.MinInt64, hi)
		if err == nil {
			*field(c) = T(n)
		}
		return err
	}
}

func millis(field func(*Config) *time.Duration) func(*Config, string) error {
	return duration(time.Millisecond, field)
}

func duration(unit time.Duration, field func(*Config) *time.Duration) func(*Config, string) error {
	return func(c *Config, value string) error {
		n, err := number(value, math.MinInt64, math.MaxInt64/int64(unit))
		if err == nil {
			*field(c) = time.Duration(n) * unit
		}
		return err
	}
}

func number(value string, lo, hi int64) (int64, error) {
	n, err := strconv.ParseInt(value, 10, 64)
	switch {
	case err != nil:
		return 0, fmt.Errorf("not a whole number")
	case n < lo:
		return 0, fmt.Errorf("less than %d", lo)
	case n > hi:
		return 0, fmt.Errorf("more than %d", hi)
	}
	return n, nil
}

func release(c *Config, value string) error {
	if _, err := kafka.ParseProtocolVersion(value); err != nil {
		return fmt.Errorf("not a Kafka release from 0.9 to 3.9")
	}
	c.InterBrokerProtocol = value
	return nil
}

func endpoints(field func(*Config) *[]Endpoint) func(*Config, string) error {
	return func(c *Config, value string) error {
		listeners, err := listenerkeys.Parse(value)
		*field(c) = nil
		for _, l := range listeners {
			*field(c) = append(*field(c), Endpoint{Name: l.Name, Host: l.Host, Port: l.Port})
		}
		return err
	}
}

func protocolMap(c *Config, value string) (err error) {
	c.ListenerProtocols, err = listenerkeys.ParseProtocols(value)
	return err
}

// zookeeper checks HOST:PORT[,HOST:PORT...][/chroot]; a missing port is 2181.
func zookeeper(c *Config, value string) error {
	c.ZooKeeperConnect = value
	if value == "" {
		return nil
	}
	hosts, chroot, has := strings.Cut(value, "/")
	if has && (strings.HasSuffix(chroot, "/") || strings.Contains(chroot, "//")) {
		return fmt.Errorf("the chroot /%s has an empty part", chroot)
	}
	servers := split(hosts)
	if len(servers) == 0 {
		return fmt.Errorf("no server is named")
	}
	for _, s := range servers {
		if _, err := parse.ZooKeeperServer(s); err != nil {
			return fmt.Errorf("%q is not HOST:PORT", s)
		}
	}
	return nil
}

// loopback refuses to publish probes and profiles on a network.
func loopback(c *Config, value string) error {
	c.Admin = value
	if value == "" {
		return nil
	}
	e, err := parse.Address(value, parse.NoDefaultPort)
	if err != nil {
		return fmt.Errorf("not a port or HOST:PORT")
	}
	if err := e.Check(false, false); err != nil {
		return err
	}
	if !parse.IsLoopback(e.Host) {
		return fmt.Errorf("the host is not on loopback")
	}
	c.Admin = e.String()
	return nil
}

// digestKey is the key of the credentials for ZooKeeper's digest scheme.
const digestKey = "zkc.zk.digest"

func digest(c *Config, value string) error {
	if user, password, ok := strings.Cut(value, ":"); value != "" && (!ok || user == "" || password == "") {
		return errors.New("it is not of the form USER:PASSWORD")
	}
	c.ZKDigest = value
	return nil
}
