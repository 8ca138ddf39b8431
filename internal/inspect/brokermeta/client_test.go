package brokermeta

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
	"github.com/zkcontroller/zkcontroller/internal/tests/brokertest"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const minISR = "min.insync.replicas"

// fake is a broker of the cluster "ours" that has t-0 and a failed log directory.
type fake struct {
	id      int32
	release string // 3.9 if empty
	peers   []kafka.Broker
	change  func(kmsg.Response) bool // may be nil
}

func (f fake) serve(t *testing.T) kafka.Endpoint {
	release, err := kafka.ParseProtocolVersion(f.release)
	if err != nil {
		release = kafka.V3_9IV0
	}
	return brokertest.Serve(t, release, func(req kmsg.Request, resp kmsg.Response) bool {
		switch req := req.(type) {
		case *kmsg.MetadataRequest:
			if len(req.Topics) > 0 {
				t.Errorf("a request that can create %d topics", len(req.Topics))
			}
			f.metadata(resp.(*kmsg.MetadataResponse), req.Topics == nil)
		case *kmsg.DescribeConfigsRequest:
			r := kmsg.DescribeConfigsResponseResource{Configs: []kmsg.DescribeConfigsResponseResourceConfig{
				{Name: "listeners", Value: new("A://:1, B://:2"), Source: kmsg.ConfigSourceStaticBrokerConfig},
				{Name: "inter.broker.protocol.version", Value: new("2.8-IV1"), Source: kmsg.ConfigSourceStaticBrokerConfig},
				{Name: "ssl.key.password", Value: new("secret"), IsSensitive: true, Source: kmsg.ConfigSourceStaticBrokerConfig},
				{Name: minISR, Value: new("3"), Source: kmsg.ConfigSourceDynamicBrokerConfig, ConfigSynonyms: []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{
					{Name: minISR, Value: new("3"), Source: kmsg.ConfigSourceDynamicBrokerConfig},
					{Name: minISR, Value: new("4"), Source: kmsg.ConfigSourceDynamicDefaultBrokerConfig},
					{Name: minISR, Value: new("2"), Source: kmsg.ConfigSourceStaticBrokerConfig},
					{Name: minISR, Value: new("1"), Source: kmsg.ConfigSourceDefaultConfig}}}}}
			if req.Resources[0].ResourceName != fmt.Sprint(f.id) {
				r = kmsg.DescribeConfigsResponseResource{ErrorCode: int16(kafka.InvalidRequest)}
			}
			resp.(*kmsg.DescribeConfigsResponse).Resources = []kmsg.DescribeConfigsResponseResource{r}
		case *kmsg.DescribeLogDirsRequest:
			resp.(*kmsg.DescribeLogDirsResponse).Dirs = []kmsg.DescribeLogDirsResponseDir{{Dir: "/b", ErrorCode: int16(kafka.KafkaStorageError)},
				{Dir: "/a", Topics: []kmsg.DescribeLogDirsResponseDirTopic{{Topic: "t", Partitions: []kmsg.DescribeLogDirsResponseDirTopicPartition{{Size: 7}}}}}}
		case *kmsg.ListOffsetsRequest:
			resp.(*kmsg.ListOffsetsResponse).Topics = []kmsg.ListOffsetsResponseTopic{{Topic: req.Topics[0].Topic,
				Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Partition: req.Topics[0].Partitions[0].Partition, ErrorCode: int16(kafka.NotLeaderOrFollower)}}}}
		default:
			t.Errorf("it sent %s", kmsg.NameForKey(req.Key()))
		}
		return f.change == nil || f.change(resp)
	})
}

func (f fake) metadata(resp *kmsg.MetadataResponse, withTopics bool) {
	resp.ClusterID, resp.ControllerID = new("ours"), 1
	for _, b := range f.peers {
		resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{NodeID: int32(b.ID), Host: b.Endpoints[0].Host, Port: b.Endpoints[0].Port})
	}
	if f.peers == nil {
		resp.Brokers = []kmsg.MetadataResponseBroker{{NodeID: f.id, Host: "127.0.0.1"}}
	}
	if withTopics {
		resp.Topics = []kmsg.MetadataResponseTopic{{Topic: new("t"), Partitions: []kmsg.MetadataResponseTopicPartition{
			{Leader: 1, Replicas: []int32{1, 2}, ISR: []int32{1}, OfflineReplicas: []int32{2}}}}}
	}
}

// registered returns the cluster "ours" with brokers 1, 2 and so on. Broker 1 leads t-0.
func registered(t *testing.T, endpoints ...[]kafka.Endpoint) *zkmeta.Cluster {
	g := treetest.New()
	g.Set(zkpaths.ClusterID, zkpaths.EncodeClusterID("ours"))
	g.Topic("t", treetest.IDs{1, 2})
	zk, err := zkmeta.Read(t.Context(), g.Tree)
	if err != nil {
		t.Fatal(err)
	}
	for i, list := range endpoints {
		b := zkmeta.Broker{ID: kafka.BrokerID(i + 1)}
		b.Status, b.Payload.Version, b.Payload.Endpoints = zkmeta.Present, 4, list
		zk.Brokers = append(zk.Brokers, b)
	}
	return zk
}

func at(endpoints ...kafka.Endpoint) []kafka.Endpoint { return endpoints }

var prober = &Client{Probe: true, Timeout: 5 * time.Minute}

func TestAskLearnsEveryPart(t *testing.T) {
	c := prober.Ask(t.Context(), registered(t, at(fake{id: 1}.serve(t))), All)
	b, tp := c.Broker(1), kafka.TopicPartition{Topic: "t"}
	static, known := b.Static(minISR)
	secret, told := b.Static("ssl.key.password")
	version, _ := b.ProtocolVersion()
	got := []any{c.Gaps(All), b.Settings.Value[minISR].Value, b.Settings.Value[minISR].Source, static, known, secret, told, version, b.Listeners(),
		b.LogDirs.Value[0], b.FailedLogDirs(), b.Leaders.Value, c.Topic("t").Partitions}
	want := []any{[]report.Gap(nil), "3", FromThisBroker, "2", true, "", false, kafka.V2_8IV1, []string{"A://:1", "B://:2"},
		LogDir{Path: "/a", Replicas: []Replica{{TopicPartition: tp, Size: 7}}, Volume: Volume{-1, -1}}, []string{"/b"}, map[kafka.TopicPartition]kafka.ErrorCode{tp: kafka.NotLeaderOrFollower},
		[]Partition{{Leader: 1, Replicas: treetest.IDs{1, 2}, ISR: treetest.IDs{1}, Offline: treetest.IDs{2}}}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestTopicsAreNeededOnlyIfTheDisksDiffer(t *testing.T) {
	for name, change := range map[string]func(*kmsg.DescribeLogDirsResponseDir){
		"as assigned":       func(*kmsg.DescribeLogDirsResponseDir) {},
		"a missing replica": func(d *kmsg.DescribeLogDirsResponseDir) { d.Topics = nil },
		"another partition": func(d *kmsg.DescribeLogDirsResponseDir) { d.Topics[0].Partitions[0].Partition++ },
		"another topic":     func(d *kmsg.DescribeLogDirsResponseDir) { d.Topics[0].Topic = "u" },
	} {
		endpoint := fake{id: 1, change: func(resp kmsg.Response) bool {
			if d, ok := resp.(*kmsg.DescribeLogDirsResponse); ok {
				change(&d.Dirs[1])
			}
			return true
		}}.serve(t)
		const parts = LogDirs | TopicsIfNeeded
		c, same := prober.Ask(t.Context(), registered(t, at(endpoint)), parts), name == "as assigned"
		if c.Broker(1).AsAssigned != same || c.Topics.Known == same || c.Gaps(parts) != nil {
			t.Errorf("%s: %+v", name, c)
		}
	}
}

func TestReleases(t *testing.T) {
	for release, want := range map[string]string{
		"0.10.2": "settings false, log directories false, unclean true, deletion false",
		"0.11.0": "settings true, log directories false, unclean false, deletion false",
		"1.0":    "settings true, log directories true, unclean false, deletion true",
		"2.4":    "settings true, log directories true, unclean false, deletion true",
		"3.9":    "settings true, log directories true, unclean false, deletion true",
	} {
		c := prober.Ask(t.Context(), registered(t, at(fake{id: 1, release: release}.serve(t))), All)
		b := c.Broker(1)
		got := fmt.Sprintf("settings %t, log directories %t, unclean %s, deletion %s", b.Settings.Known, b.LogDirs.Known,
			setting.Default("unclean.leader.election.enable", c.Release()), setting.Default("delete.topic.enable", c.Release()))
		if got != want || !strings.HasPrefix(c.Release().String(), release+"-") || !b.Leaders.Known || !b.LogDirs.Known && !errors.Is(b.LogDirs.Err, ErrTooOld) {
			t.Errorf("%s: release %v, %s; %+v", release, c.Release(), got, b)
		}
	}
}

func TestOneBrokersFailureLeavesTheOthers(t *testing.T) {
	good, closes := fake{id: 1}.serve(t), fake{change: func(kmsg.Response) bool { return false }}.serve(t)
	secured := closes
	secured.Protocol = kafka.SASLSSL
	changed := func(release string, change func(kmsg.Response)) kafka.Endpoint {
		return fake{id: 2, release: release, change: func(resp kmsg.Response) bool { change(resp); return true }}.serve(t)
	}
	for _, c := range []struct {
		name      string
		endpoints []kafka.Endpoint
		err       error
		gap       string
	}{
		{"one listener is enough", at(secured, closes, fake{id: 2}.serve(t)), nil, ""},
		{"no port", at(kafka.Endpoint{Host: "127.0.0.1", Port: -1}), ErrUnreachable, "static settings, log directories and leaders of broker 2"},
		{"it closes the connection", at(closes), ErrNoAnswer, "of broker 2"},
		{"only a secured listener", at(secured), ErrNoListener, "no PLAINTEXT listener) give --command-config"},
		{"the address of another broker", at(good), ErrOtherBroker, "of broker 2"},
		{"another cluster", at(changed("", func(resp kmsg.Response) {
			if m, ok := resp.(*kmsg.MetadataResponse); ok {
				m.ClusterID = new("theirs")
			}
		})), ErrOtherCluster, "theirs, not ours"},
		{"no right to the log directories", at(changed("2.4", func(resp kmsg.Response) {
			if d, ok := resp.(*kmsg.DescribeLogDirsResponse); ok {
				d.Dirs = nil
			}
		})), nil, "the log directories of broker 2 (not authorized"},
	} {
		t.Run(c.name, func(t *testing.T) {
			answers := prober.Ask(t.Context(), registered(t, at(good), c.endpoints), All)
			b, gaps := answers.Broker(2), answers.Gaps(All)
			if !errors.Is(b.Err, c.err) || b.LogDirs.Known != (c.gap == "") || !answers.Broker(1).LogDirs.Known || !answers.Topics.Known {
				t.Errorf("%+v", answers)
			}
			if len(gaps) != min(len(c.gap), 1) || !strings.Contains(fmt.Sprint(gaps), c.gap) {
				t.Errorf("gaps: %v", gaps)
			}
		})
	}
}

func TestASilentBrokerIsGivenUp(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	impatient := &Client{Bootstrap: []string{ln.Addr().String()}, Timeout: 10 * time.Millisecond}
	if c := impatient.Ask(t.Context(), nil, All); !errors.Is(c.BootstrapErr, ErrNoAnswer) || len(c.Gaps(All)) != 1 {
		t.Errorf("%+v", c)
	}
}

func TestBrokersThatOnlyMetadataLists(t *testing.T) {
	second := fake{id: 2}.serve(t)
	first := fake{id: 1, peers: []kafka.Broker{{ID: 2, Endpoints: at(second)}}}.serve(t)
	zk := registered(t, at(first))
	if c := prober.Ask(t.Context(), zk, Settings); c.Broker(2) != nil {
		t.Errorf("a broker that has left was asked: %+v", c)
	}
	zk.Migration.Status = zkmeta.Present
	if b := prober.Ask(t.Context(), zk, Settings).Broker(2); b == nil || !b.Settings.Known || b.LogDirs.Known {
		t.Errorf("a broker in KRaft mode: %+v", b)
	}
	// Without --probe, only the addresses that the bootstrap server gives are used.
	c := (&Client{Bootstrap: []string{"127.0.0.1:0", hostPort(first.Host, first.Port)}, Timeout: prober.Timeout}).Ask(t.Context(), zk, Settings)
	if c.BootstrapErr != nil || !errors.Is(c.Broker(1).Err, ErrNotListed) || !c.Broker(2).Settings.Known {
		t.Errorf("%+v", c)
	}
}

func TestNothingIsKnownOfBrokersThatWereNotAsked(t *testing.T) {
	c := (*Client)(nil).Ask(t.Context(), nil, All)
	_, known := c.Broker(1).Static(minISR)
	if gaps := fmt.Sprint(c.Gaps(Settings | LogDirs)); known || c.Topic("t") != nil || gaps != "[{the brokers' static settings and log directories "+AskByDefault+"}]" {
		t.Errorf("known: %t; gaps: %s", known, gaps)
	}
}

func TestControlPlaneListenerIsAskedLast(t *testing.T) {
	control, clients := fake{id: 1}.serve(t), fake{id: 1}.serve(t)
	control.Listener = "CONTROLPLANE-9090"
	for want, endpoints := range map[kafka.Endpoint][]kafka.Endpoint{clients: at(control, clients), control: at(control)} {
		if b := prober.Ask(t.Context(), registered(t, endpoints), Settings).Broker(1); b.Address != hostPort(want.Host, want.Port) {
			t.Errorf("of %v it asked %q: %v", endpoints, b.Address, b.Err)
		}
	}
}
