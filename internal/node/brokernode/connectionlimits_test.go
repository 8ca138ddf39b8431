package brokernode_test

import (
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/tests/nodetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// limitedCluster starts one broker with the settings, and returns what it logs.
func limitedCluster(t *testing.T, network nodenet.Network, settings brokerport.Settings) (*cluster.Cluster, *test.Hook) {
	t.Helper()
	server, err := zkserver.New(zkserver.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	log, logged := test.NewNullLogger()
	log.SetLevel(logrus.WarnLevel)
	p := brokernode.LocalBroker(1, "127.0.0.1", 0, kafka.V3_9IV0)
	p.Settings = settings
	p.KeepRecords()
	c, err := cluster.StartCluster(t.Context(), cluster.ClusterOptions{Server: server, ControllerID: 1000, ControllerBind: "127.0.0.1:0", Version: kafka.V3_9IV0,
		Brokers: []brokernode.BrokerOptions{p}, Network: network, SessionTimeout: nodetest.LongSession, Log: log}, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	if err := c.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	return c, logged
}

// answers connects, and returns a function that reports whether a request of about that size is answered.
func answers(t *testing.T, network nodenet.Network, address string) func(bytes int) bool {
	t.Helper()
	conn, err := wire.Dial(t.Context(), address, wire.DialOptions{Dialer: network.Dial})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return func(bytes int) bool {
		_, err := conn.Request(t.Context(), &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: strings.Repeat("x", bytes), ClientSoftwareVersion: "1"})
		return err == nil
	}
}

func TestIdleConnectionsAreClosed(t *testing.T) {
	for setting, limit := range map[string]time.Duration{"": 10 * time.Minute, "2000": 2 * time.Second, "-1": 0} {
		synctest.Test(t, func(t *testing.T) {
			settings, network := brokerport.Settings{}, nodenet.NewMemory().Network()
			if setting != "" {
				settings["connections.max.idle.ms"] = setting
			}
			c, _ := limitedCluster(t, network, settings)
			var early, late []func(int) bool
			for _, address := range []string{c.Bootstrap()[0], c.Controller()} {
				early, late = append(early, answers(t, network, address)), append(late, answers(t, network, address))
			}
			if limit == 0 {
				time.Sleep(11 * time.Minute)
			}
			time.Sleep(limit - time.Second)
			if !early[0](1) || !early[1](1) {
				t.Errorf("%q: closed too early", setting)
			}
			time.Sleep(2 * time.Second)
			if broker, controller := late[0](1), late[1](1); broker != (limit == 0) || controller != (limit == 0) {
				t.Errorf("%q: the broker answers: %t, the controller: %t", setting, broker, controller)
			}
		})
	}
}

func TestRequestSizeAndConnectionsOfAnAddressAreLimited(t *testing.T) {
	c, _ := limitedCluster(t, nodenet.Network{}, brokerport.Settings{"socket.request.max.bytes": "1000", "max.connections.per.ip": "0",
		"max.connections.per.ip.overrides": "127.0.0.1:6, [::1]:1"})
	for _, address := range []string{c.Bootstrap()[0], c.Controller()} {
		first := answers(t, nodenet.Network{}, address)
		if !first(900) {
			t.Errorf("%s refused a small request", address)
		}
		open := 1
		for open < 10 && answers(t, nodenet.Network{}, address)(1) {
			open++
		}
		if open < 2 || open > 6 { // the controller has connections, too
			t.Errorf("%s admitted %d connections", address, open)
		}
		if first(1000) {
			t.Errorf("%s answered a large request", address)
		}
		for deadline := time.Now().Add(time.Minute); !answers(t, nodenet.Network{}, address)(1); {
			if time.Now().After(deadline) {
				t.Fatalf("%s still counts the closed connection", address)
			}
		}
	}
}

func TestOwnConnectionsSurviveAnIdleClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, ctx := nodenet.NewMemory().Network(), t.Context()
		c, logged := limitedCluster(t, network, brokerport.Settings{"connections.max.idle.ms": "2000"})
		at := netip.MustParseAddrPort(c.Bootstrap()[0])
		broker := kafka.Broker{ID: 1, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: at.Addr().String(), Port: int32(at.Port())}}}
		link := brokernode.NewControllerLink(t, 2, network)
		leaders := brokerport.NewLeaders(brokerport.LeadersOptions{Self: 2, Version: kafka.V3_9IV0, Listener: "PLAINTEXT", Dialer: network.Dial})
		defer leaders.Close()
		for _, topic := range []string{"a", "b", "c"} {
			if err := c.CreateTopic(ctx, cluster.Topic{Name: topic, Partitions: 1, Replication: 1}); err != nil {
				t.Errorf("controller to broker: %v", err)
			}
			if _, err := link.Ask(ctx, broker, kmsg.NewPtrAlterPartitionRequest(), 0, 3); err != nil {
				t.Errorf("broker to controller: %v", err)
			}
			if _, err := leaders.Fetch(ctx, broker, &brokers.FetchRequest{Replica: 2}); err != nil {
				t.Errorf("follower to leader: %v", err)
			}
			time.Sleep(3 * time.Second)
			if _, err := leaders.WriteTxnMarkers(ctx, broker, nil); err != nil {
				t.Errorf("coordinator to leader: %v", err)
			}
			time.Sleep(3 * time.Second)
		}
		for _, e := range logged.AllEntries() {
			t.Errorf("logged %q %v", e.Message, e.Data)
		}
		if n := c.Brokers.ActiveController().Channels().Stats().Brokers[1].Failures; n > 0 {
			t.Errorf("the controller counted %d failures", n)
		}
	})
}
