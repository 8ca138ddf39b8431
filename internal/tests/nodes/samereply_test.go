package nodes

import (
	"net"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/controllernode"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/tests/nodetest"
	"github.com/zkcontroller/zkcontroller/internal/tests/samereply"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// beside is a controller with a port of its own next to emulated brokers.
type beside struct {
	controller samereply.Node
	brokers    []samereply.Node
}

func startBeside(t *testing.T, n int, settings brokerport.Settings) beside {
	t.Helper()
	server, err := zkserver.New(zkserver.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	store := zkstore.Options{Servers: []string{"zookeeper:2181"}, SessionTimeout: nodetest.LongSession, Dialer: server.Dial}
	v := nodetest.Version(t, "3.9")
	plain := kafka.Plaintext.String()
	c, err := controllernode.NewController(t.Context(), controllernode.ControllerOptions{Rules: controllernode.Defaults(900, v), ZooKeeper: store,
		Listeners: []nodenet.Listener{{Name: plain, Bind: "127.0.0.1:0", Advertise: []kafka.Endpoint{{Listener: plain, Host: "127.0.0.1"}}}}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	nodetest.Run(t, c.Run)
	var plans []brokernode.BrokerOptions
	for id := range n {
		p := brokernode.LocalBroker(kafka.BrokerID(id+1), "127.0.0.1", 0, v)
		p.Settings = settings.ForBrokers(n)
		p.KeepRecords()
		plans = append(plans, p)
	}
	b, err := brokernode.NewBrokers(t.Context(), brokernode.BrokersOptions{Brokers: plans, ZooKeeper: store, Patience: stopTimeout}, nil)
	if err != nil {
		t.Fatal(err)
	}
	nodetest.Run(t, b.Run)
	if err := c.Await(t.Context(), func(g controller.Gauges) bool { return g.Ready && g.ActiveBrokers == n }); err != nil {
		t.Fatal(err)
	}
	out := beside{controller: samereply.Node{Name: "controller", Addr: addressOf(c.Advertised()[0])}}
	for id, endpoints := range b.Advertised() {
		out.brokers = append(out.brokers, samereply.Node{Name: "broker " + strconv.Itoa(int(id)+1), Addr: addressOf(endpoints[0])})
	}
	for _, e := range b.All() {
		testenv.Eventually(t, "every broker knows all nodes", func() bool { return len(e.Node.Metadata().Brokers()) == n+1 })
	}
	return out
}

func addressOf(e kafka.Endpoint) string { return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))) }

func adminOf(t *testing.T, addr string) *kadm.Client {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return kadm.NewClient(cl)
}

// A client picks its node by chance: all that Metadata lists answer alike.
func TestEveryNodeAnswersAlike(t *testing.T) {
	nodes := startBeside(t, 2, nil)
	admin := adminOf(t, nodes.brokers[0].Addr)
	if _, err := admin.CreateTopic(t.Context(), 3, 2, map[string]*string{"retention.ms": new("3600000")}, "orders"); err != nil {
		t.Fatal(err)
	}
	alice := "alice"
	if got, err := admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: alice, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "secret"}}); err != nil || got.Error() != nil {
		t.Fatalf("a password: %v, %v", err, got.Error())
	}
	quota := kadm.AlterClientQuotaEntry{Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &alice}}, Ops: []kadm.AlterClientQuotaOp{{Key: "request_percentage", Value: 50}}}
	if got, err := admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{quota}); err != nil || got[0].Err != nil {
		t.Fatalf("a quota: %v, %v", err, got)
	}
	// The first FindCoordinator creates a topic, and the brokers learn of it at different times.
	for _, b := range nodes.brokers {
		testenv.Eventually(t, b.Name+" knows the group coordinator", func() bool {
			return askNode[*kmsg.FindCoordinatorResponse](t, b, &kmsg.FindCoordinatorRequest{CoordinatorKey: "g"}).ErrorCode == 0
		})
	}
	for _, other := range append(nodes.brokers[1:], nodes.controller) {
		diffs, err := samereply.Compare(t.Context(), nodes.brokers[0], other, samereply.Questions("orders"))
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range diffs {
			t.Error(d)
		}
	}
}

// What the controller says is done every broker knows: a client asks one of them next.
func TestDoneMeansKnown(t *testing.T) {
	nodes := startBeside(t, 3, nil)
	by := adminOf(t, nodes.controller.Addr)
	var of []*wire.Conn
	for _, b := range nodes.brokers {
		c, err := wire.Dial(t.Context(), b.Addr, wire.DialOptions{})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		of = append(of, c)
	}
	look := func(what, topic string, partitions int) {
		for i, b := range of {
			req := kmsg.NewPtrMetadataRequest()
			req.SetVersion(8)
			req.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
			resp, err := b.Request(t.Context(), req)
			if err != nil {
				t.Fatal(err)
			}
			led := 0
			for _, p := range resp.(*kmsg.MetadataResponse).Topics[0].Partitions {
				if p.Leader > 0 {
					led++
				}
			}
			if led != partitions {
				t.Errorf("%s %s: broker %d knows %d partitions with leaders, want %d", what, topic, i+1, led, partitions)
			}
		}
	}
	for i := range 50 {
		topic := "t" + strconv.Itoa(i)
		if _, err := by.CreateTopic(t.Context(), 2, 2, nil, topic); err != nil {
			t.Fatal(err)
		}
		look("created", topic, 2)
		if got, err := by.CreatePartitions(t.Context(), 1, topic); err != nil || got.Error() != nil {
			t.Fatal(err, got.Error())
		}
		look("grown", topic, 3)
		if _, err := by.DeleteTopic(t.Context(), topic); err != nil {
			t.Fatal(err)
		}
		look("deleted", topic, 0)
	}
}
