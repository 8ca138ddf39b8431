package kraftprocess

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/neterr"
)

// Defaults of Options.
const (
	DefaultNodeID = 3000
	DefaultHeap   = 256 << 20
)

// Options configure a controller. The first four are required.
type Options struct {
	Kafka     Installation
	Dir       string // holds all files; created with mode 0700, removed by the caller
	ClusterID string
	ZooKeeper string // zookeeper.connect, on loopback

	NodeID          int32  // 0 means DefaultNodeID
	Port            int    // on 127.0.0.1; 0 picks a free one
	Heap            int64  // in bytes; 0 means DefaultHeap
	MetadataVersion string // such as 3.7; "" means 3.9

	// Properties add or replace keys of the controller's file; an empty value
	// removes the key. Pass an operator's file through ContentKeys first.
	Properties map[string]string
	// Loggers sets log4j levels by logger name.
	Loggers map[string]string
}

// ContentKeys returns the keys of an operator's controller file that decide how
// a tree is migrated (docs/kraft.md#3-check-and-rehearse). Every secret among
// them is replaced by madeUp.
func ContentKeys(file map[string]string, madeUp string) map[string]string {
	keys := map[string]string{}
	if name := cmp.Or(file["inter.broker.listener.name"], file["security.inter.broker.protocol"]); name != "" {
		keys["inter.broker.listener.name"] = name
	}
	if file["password.encoder.secret"] != "" {
		keys["password.encoder.secret"] = madeUp
	}
	if cmp.Or(file["delegation.token.secret.key"], file["delegation.token.master.key"]) != "" {
		keys["delegation.token.secret.key"] = madeUp
	}
	return keys
}

func loopback(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }

// CheckPort returns an error if a controller could not listen on the port.
func CheckPort(port int) error {
	l, err := net.Listen("tcp", loopback(port))
	if neterr.InUse(err) {
		return portInUse(loopback(port))
	} else if err != nil {
		return err
	}
	return l.Close()
}

// freePort picks a port below the ephemeral range, where no outgoing connection
// can take it while the controller starts or restarts.
func freePort() (port int, err error) {
	for range 100 {
		port = 4000 + rand.IntN(4000)
		if err = CheckPort(port); err == nil {
			break
		}
	}
	return port, err
}

// properties returns the keys of the controller's file.
func (o Options) properties() (map[string]string, error) {
	brokers := strings.ToUpper(cmp.Or(o.Properties["inter.broker.listener.name"], "PLAINTEXT"))
	own := "CONTROLLER"
	if brokers == own {
		own = "KRAFT"
	}
	keys := map[string]string{
		"process.roles":                       "controller",
		"node.id":                             fmt.Sprint(o.NodeID),
		"controller.quorum.voters":            fmt.Sprintf("%d@%s", o.NodeID, loopback(o.Port)),
		"controller.listener.names":           own,
		"listeners":                           own + "://" + loopback(o.Port),
		"inter.broker.listener.name":          brokers,
		"listener.security.protocol.map":      brokers + ":PLAINTEXT," + own + ":PLAINTEXT",
		"log.dirs":                            dataDir,
		"zookeeper.connect":                   o.ZooKeeper,
		"zookeeper.metadata.migration.enable": "true",
	}
	maps.Copy(keys, o.Properties)
	maps.DeleteFunc(keys, func(_, value string) bool { return value == "" })
	if keys["listeners"] == "" {
		return nil, errors.New("listeners is empty: the KRaft controller would listen on all interfaces")
	}
	for _, key := range []string{"zookeeper.connect", "listeners", "advertised.listeners",
		"controller.quorum.voters", "controller.quorum.bootstrap.servers"} {
		if value, ok := keys[key]; ok && !onLoopback(key, value) {
			return nil, fmt.Errorf("%s=%s: the KRaft controller may be given loopback addresses only", key, value)
		}
	}
	return keys, nil
}

// onLoopback reports whether all addresses in the value of a key are loopback.
func onLoopback(key, value string) bool {
	prefix := "://"
	switch key {
	case "zookeeper.connect":
		value, _, _ = strings.Cut(value, "/")
	case "controller.quorum.voters":
		prefix = "@"
	}
	for addr := range strings.SplitSeq(value, ",") {
		if _, rest, ok := strings.Cut(addr, prefix); ok {
			addr = rest
		}
		host, _, _ := net.SplitHostPort(strings.TrimSpace(addr))
		if ip, _ := netip.ParseAddr(host); !ip.IsLoopback() && host != "localhost" {
			return false
		}
	}
	return true
}

// log4j returns the child's logging configuration; entryStart parses its lines.
func (o Options) log4j() map[string]string {
	keys := map[string]string{
		"log4j.rootLogger":                            "WARN, out",
		"log4j.appender.out":                          "org.apache.log4j.ConsoleAppender",
		"log4j.appender.out.layout":                   "org.apache.log4j.PatternLayout",
		"log4j.appender.out.layout.ConversionPattern": "[%d] %p %c{1}: %m%n",
	}
	for _, name := range []string{
		"kafka.server.KafkaRaftServer",
		"kafka.zk.KafkaZkClient",
		"org.apache.kafka.controller.FeatureControlManager",
		"org.apache.kafka.controller.QuorumController",
		"org.apache.kafka.metadata.migration",
	} {
		keys["log4j.logger."+name] = "INFO"
	}
	for name, level := range o.Loggers {
		keys["log4j.logger."+name] = level
	}
	return keys
}
