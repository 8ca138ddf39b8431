package views

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/brokertest"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

type ids = treetest.IDs

var log0 = kafka.TopicPartition{Topic: "log"}

// scene is treetest.Healthy with brokers that agree. log-0 has the replicas 11 and 12.
type scene struct {
	zk      *zkmeta.Cluster
	answers *brokermeta.Cluster
	age     time.Duration // of the znodes
}

func read(t *testing.T, g *treetest.Builder) *zkmeta.Cluster {
	zk, err := zkmeta.Read(t.Context(), g.Tree)
	if err != nil {
		t.Fatal(err)
	}
	return zk
}

func newScene(t *testing.T) *scene {
	s := &scene{zk: read(t, treetest.Healthy()), answers: new(brokermeta.Cluster)}
	for _, b := range s.zk.Brokers {
		s.answers.Brokers = append(s.answers.Brokers, brokermeta.Broker{ID: b.ID, Release: kafka.V3_9IV0, Controller: 11, Peers: []brokermeta.Peer{{ID: 11}, {ID: 12}, {ID: 13}},
			Settings: brokermeta.Known(map[string]brokermeta.Setting{"inter.broker.protocol.version": {Value: "3.9"}}),
			View:     brokermeta.Known(brokermeta.View{Partitions: map[kafka.TopicPartition]*brokermeta.PartitionView{}, Errors: map[kafka.TopicPartition]kafka.ErrorCode{}})})
	}
	return s
}

func (s *scene) view(id kafka.BrokerID) *brokermeta.View { return &s.answers.Broker(id).View.Value }
func (s *scene) state() *kafka.Leadership                { return &s.zk.Partition(log0).State.Payload }

func (s *scene) each(change func(*brokermeta.Broker)) {
	for i := range s.answers.Brokers {
		change(&s.answers.Brokers[i])
	}
}

func (s *scene) oldISR() {
	s.view(13).Partitions[log0] = &brokermeta.PartitionView{Leader: 11, Replicas: ids{11, 12}, ISR: ids{11}}
}

func (s *scene) oldProtocol() {
	s.answers.Broker(12).Settings.Value["inter.broker.protocol.version"] = brokermeta.Setting{Value: "2.6"}
}

// offsets takes two readings: the high watermark, and the ends of the leader and the follower.
func (s *scene) offsets(first, second [3]int64) {
	s.answers.Uneven = []brokermeta.Uneven{{TopicPartition: log0,
		First: brokermeta.Offsets{HighWatermark: first[0], Ends: first[1:]}, Second: brokermeta.Offsets{HighWatermark: second[0], Ends: second[1:]}}}
}

func (s *scene) compare() Comparison {
	return Compare(s.zk, s.answers, time.UnixMilli(s.zk.Mtime).Add(s.age))
}

func TestCompare(t *testing.T) {
	for name, c := range map[string]struct {
		change    func(*scene)
		want, gap string // parts of the only difference and of the gaps
	}{
		"agreement":                  {func(*scene) {}, "", ""},
		"an old ISR":                 {(*scene).oldISR, "log-0 on broker 13: the ISR is [11], but [11,12]", ""},
		"it may be announced later":  {func(s *scene) { s.oldISR(); s.oldProtocol(); s.age = 70 * time.Second }, "", "recent ISR changes in the metadata of broker 13"},
		"it should have been by now": {func(s *scene) { s.oldISR(); s.oldProtocol(); s.age = time.Hour }, "the ISR is", ""},
		"a hidden controller": {func(s *scene) {
			s.zk.Controller.Payload.Broker = 1000
			s.each(func(b *brokermeta.Broker) { b.Controller = -1 })
			s.answers.Broker(12).Controller = 1000
		}, "", ""},
		"a visible one without a registration": {func(s *scene) {
			s.zk.Controller.Payload.Broker = 1000
			s.each(func(b *brokermeta.Broker) { b.Controller, b.Peers = 1000, append(b.Peers, brokermeta.Peer{ID: 1000}) })
			s.answers.Brokers = append(s.answers.Brokers, brokermeta.Broker{ID: 1000, View: brokermeta.Known(brokermeta.View{Errors: map[kafka.TopicPartition]kafka.ErrorCode{log0: brokermeta.Ahead}})})
		}, "", ""},
		"an old release hides the ISR of an offline partition": {func(s *scene) {
			s.state().Leader, s.state().ISR = -1, ids{11}
			s.view(13).Partitions[log0] = &brokermeta.PartitionView{Leader: -1, LeaderEpoch: -1, Replicas: ids{11, 12}}
		}, "", ""},
		"no cluster id":      {func(s *scene) { s.zk.ClusterID.Status, s.answers.Broker(13).ClusterID = zkmeta.Missing, "c" }, "the cluster id is c, but ZooKeeper has none", ""},
		"another controller": {func(s *scene) { s.answers.Broker(13).Controller = 12 }, "/controller on broker 13", ""},
		"a broker is not listed, and with it a leader": {func(s *scene) {
			b := s.answers.Broker(13)
			b.Peers, b.Controller = b.Peers[1:], -1
			s.view(13).Partitions[log0] = &brokermeta.PartitionView{Leader: -1, Replicas: ids{11, 12}, ISR: ids{11, 12}}
		}, "broker 11 is not live", ""},
		"an in-sync replica is behind":    {func(s *scene) { s.view(12).Errors[log0] = brokermeta.Behind }, "earlier leader epoch", ""},
		"one outside the ISR was stopped": {func(s *scene) { s.view(12).Errors[log0], s.state().ISR = brokermeta.Behind, ids{11} }, "", ""},
		"the last one shuts down": {func(s *scene) {
			s.state().Leader, s.state().ISR = -1, ids{11}
			s.view(11).Errors[log0], s.view(11).Leads = brokermeta.Behind, []kafka.TopicPartition{log0}
		}, "", ""},
		"a deaf broker has a deleted topic of that name": {func(s *scene) {
			s.zk.Topic("log").Payload.ID = kafka.TopicID{1}
			s.view(12).TopicIDs, s.view(12).Errors[log0] = map[string]kafka.TopicID{"log": {2}}, brokermeta.Ahead
		}, "the topic id is", ""},
		"old brokers all lack a topic": {func(s *scene) {
			s.each(func(b *brokermeta.Broker) { b.Release, b.View.Value.Missing = kafka.V0_10_2IV0, []string{"log"} })
			s.view(11).Errors[log0] = kafka.UnknownTopicOrPartition
		}, "", "ACLs may hide"},
		"records arrive":             {func(s *scene) { s.offsets([3]int64{5, 4, 7}, [3]int64{8, 9, 6}) }, "", ""},
		"a follower lacks some":      {func(s *scene) { s.offsets([3]int64{5, 5, 4}, [3]int64{6, 6, 4}) }, "broker 12: the replica is in ZooKeeper's ISR, but lacks", ""},
		"it has more":                {func(s *scene) { s.offsets([3]int64{5, 5, 7}, [3]int64{5, 5, 7}) }, "beyond offset 5", ""},
		"it no longer fetches":       {func(s *scene) { s.offsets([3]int64{5, 6, 5}, [3]int64{5, 7, 5}) }, "stays at 5", ""},
		"the ISR may be too small":   {func(s *scene) { s.offsets([3]int64{5, 6, 5}, [3]int64{5, 7, 5}); s.state().ISR = ids{11} }, "", ""},
		"too many take writes":       {func(s *scene) { s.answers.NotReadTwice = 5 }, "", "5 busy partitions"},
		"a release without an epoch": {func(s *scene) { s.view(11).NoEpochs = true }, "", "leader epochs of broker 11"},
		"KRaft is in charge": {func(s *scene) {
			g := treetest.Healthy()
			g.Set(zkpaths.Controller, zkpaths.EncodeController(zkpaths.ControllerNode{Version: 2, Broker: 3000, KRaftEpoch: 1}))
			g.Set(zkpaths.Migration, krafttest.Migration(20))
			s.zk = read(t, g)
			s.oldISR()
		}, "", ""},
	} {
		s := newScene(t)
		c.change(s)
		got := s.compare()
		text := strings.Join(slicesx.Map(got.Differences, Difference.String), "\n")
		if len(got.Differences) != min(len(c.want), 1) || !strings.Contains(text, c.want) || len(got.Gaps) != min(len(c.gap), 1) || !strings.Contains(fmt.Sprint(got.Gaps), c.gap) {
			t.Errorf("%s: got %q and the gaps %v", name, text, got.Gaps)
		}
	}
}

func TestOnlyTheSameDifferenceLasts(t *testing.T) {
	s := newScene(t)
	s.oldISR()
	first := s.compare().Differences
	if Lasting(first, s.compare().Differences) == nil {
		t.Error("it does not last although nothing has changed")
	}
	s.zk.Partition(log0).State.Stat.Mzxid += 1000
	if got := Lasting(first, s.compare().Differences); got != nil {
		t.Errorf("the znode was written in between: %v", got)
	}
}

func TestTopicsThatACLsHideAreNoDifference(t *testing.T) {
	g := treetest.New()
	g.Broker(1, "")
	g.Controller(1)
	g.Topic("secret", ids{1})
	g.Topic("unknown", ids{2})
	zk := read(t, g)
	zk.Brokers[0].Payload.Endpoints = []kafka.Endpoint{brokertest.Serve(t, kafka.V3_9IV0, func(req kmsg.Request, resp kmsg.Response) bool {
		switch resp := resp.(type) {
		case *kmsg.MetadataResponse:
			resp.Brokers, resp.ControllerID = []kmsg.MetadataResponseBroker{{NodeID: 1}}, 1
		case *kmsg.ListOffsetsResponse:
			for _, t := range req.(*kmsg.ListOffsetsRequest).Topics {
				code := map[string]kafka.ErrorCode{"secret": kafka.TopicAuthorizationFailed, "unknown": kafka.UnknownTopicOrPartition}[t.Topic]
				resp.Topics = append(resp.Topics, kmsg.ListOffsetsResponseTopic{Topic: t.Topic, Partitions: []kmsg.ListOffsetsResponseTopicPartition{{ErrorCode: int16(code)}}})
			}
		}
		return true
	})}
	client := &brokermeta.Client{Probe: true, Timeout: time.Minute}
	client.Config.Protocol = kafka.Plaintext
	got := Compare(zk, client.Ask(t.Context(), zk, Parts), time.Time{})
	if len(got.Differences) != 1 || got.Differences[0].Topic != "unknown" || !strings.Contains(fmt.Sprint(got.Gaps), "ACLs may hide on broker 1") {
		t.Errorf("%+v", got)
	}
}
