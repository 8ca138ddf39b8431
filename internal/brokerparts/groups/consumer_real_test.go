package groups_test

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// TestRealConsumerStories checks that Kafka 4 answers as the stories say. With -rewrite it records its answers.
func TestRealConsumerStories(t *testing.T) {
	k := storyBroker(t)
	eachConsumerStory(t, func(t *testing.T, path string) {
		s := newKafkaStory(t, k, kafkasLogOf(path))
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			if _, ours, differs := strings.Cut(d.Expected, butHere); differs {
				return s.play(t, d) + butHere + ours
			}
			return s.play(t, d)
		})
	})
}

// TestKafka4LoadsOurs gives Kafka 4 a log that our coordinator wrote: it must answer like ours, and let the members go on.
func TestKafka4LoadsOurs(t *testing.T) {
	k := storyBroker(t)
	theirs := newKafkaStory(t, k, "")
	theirs.play(t, mustParse(t, "create t=6 u=1"))
	ours, site := newOwnStory(t, "")
	site.kafkas.TopicIDs = theirs.topicIDs()
	for _, line := range []string{
		"create t=6 u=1", "beat A join topics=t,u assignor=range rack=r", "beat B join topics=t instance=b", "beat C join topics=u instance=c",
		"beat C epoch=-2", "beat A", "commit A t-0=1/note", "beat P group=pattern join pattern=u.*", "beat P group=pattern",
		"beat E group=empty join topics=t", "beat E group=empty epoch=-1",
		"beat F group=deleted join topics=t", "beat F group=deleted epoch=-1", "delete admin group=deleted",
	} {
		ours.play(t, mustParse(t, line))
	}
	produceLog(t.Context(), t, k.Addr(), ours.log)
	k.Stop()
	if err := k.Start(); err != nil {
		t.Fatal(err)
	}
	clear(theirs.remote.free)
	awaitLoaded(t, theirs.remote)
	theirs.clients, theirs.assigned = ours.clients, ours.assigned
	for _, line := range []string{"list admin", "show admin group=g,pattern,empty,deleted", "fetch A as-member", "commit A t-1=2", "commit A epoch=1 t-1=3"} {
		if got, want := theirs.play(t, mustParse(t, line)), ours.play(t, mustParse(t, line)); got != want {
			t.Errorf("%s: Kafka:\n%s%s%s", line, got, butHere, want)
		}
	}
	for _, line := range []string{"beat A ack", "beat B", "beat C2 join topics=u instance=c", "beat P group=pattern"} {
		if got := theirs.play(t, mustParse(t, line)); !strings.Contains(got, " <- NONE ") {
			t.Errorf("%s: %s", line, got)
		}
	}
}

func storyBroker(t *testing.T) *testenv.KafkaServer {
	return testenv.KRaftBroker(t, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1", "auto.create.topics.enable=false",
		fmt.Sprintf("group.consumer.max.size=%d", storyMaxSize), fmt.Sprintf("group.consumer.session.timeout.ms=%d", storySession.Milliseconds()))
}

// newKafkaStory returns a story on Kafka. With -rewrite, "load-kafkas" writes the file kafkasLog.
func newKafkaStory(t *testing.T, k *testenv.KafkaServer, kafkasLog string) *story {
	ctx, cancel := context.WithTimeout(t.Context(), 6*patience)
	t.Cleanup(cancel)
	s := newStory(t)
	s.remote = &remote{ctx: ctx, addr: k.Addr(), free: map[string][]*wire.Conn{}, answers: make(chan func(), 100)}
	site := &kafkaSite{story: s, logFile: kafkasLog, producers: map[string]*kmsg.InitProducerIDResponse{}}
	s.site = site
	site.clear()
	return s
}

func (s *story) topicIDs() (ids [][]byte) {
	for _, t := range s.topics {
		ids = append(ids, t.id[:])
	}
	return ids
}

// kafkaSite is a real broker, which the stories use one after the other.
type kafkaSite struct {
	story     *story
	logFile   string
	logStart  int
	producers map[string]*kmsg.InitProducerIDResponse // by transactional id
}

func (k *kafkaSite) ask(req kmsg.Request) kmsg.Response { return k.story.remote.ask(k.story.t, req) }

func (k *kafkaSite) check(what string, code int16) {
	k.story.t.Helper()
	if code != 0 {
		k.story.t.Fatalf("%s: %s", what, codeName(code))
	}
}

func (k *kafkaSite) await(what string, ok func() bool) { testenv.Eventually(k.story.t, what, ok) }

// clear removes what the story before has left.
func (k *kafkaSite) clear() {
	for _, kind := range []int8{0, 1} { // groups, transactions
		find := kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: "g", CoordinatorType: kind}
		k.await("a coordinator", func() bool { return k.ask(&find).(*kmsg.FindCoordinatorResponse).ErrorCode == 0 })
	}
	awaitLoaded(k.story.t, k.story.remote)
	for _, g := range k.ask(&kmsg.ListGroupsRequest{}).(*kmsg.ListGroupsResponse).Groups {
		describe := kmsg.ConsumerGroupDescribeRequest{Groups: []string{g.Group}}
		for _, m := range k.ask(&describe).(*kmsg.ConsumerGroupDescribeResponse).Groups[0].Members {
			k.ask(&kmsg.ConsumerGroupHeartbeatRequest{Group: g.Group, MemberID: m.MemberID, MemberEpoch: -1})
		}
	}
	forget(k.story.t, k.story.remote)
	for _, t := range k.ask(&kmsg.MetadataRequest{Version: 12}).(*kmsg.MetadataResponse).Topics {
		if !t.IsInternal {
			k.deleteTopic(*t.Topic)
		}
	}
	k.configure(storySession, 0)
	k.logStart = len(k.log())
}

func (k *kafkaSite) configure(session, assignmentInterval time.Duration) {
	k.setGroupConfig("g", "consumer.session.timeout.ms", session.Milliseconds())
	k.setGroupConfig("g", "consumer.assignment.interval.ms", assignmentInterval.Milliseconds())
	k.barrier()
}

// setGroupConfig returns when the broker's metadata has the value.
func (k *kafkaSite) setGroupConfig(group, key string, n int64) {
	const groupResource = 32
	value := strconv.FormatInt(n, 10)
	alter := kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: groupResource, ResourceName: group, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}}}}}
	k.check("set "+key, k.ask(&alter).(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode)
	describe := kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{{
		ResourceType: groupResource, ResourceName: group, ConfigNames: []string{key}}}}
	k.await(key, func() bool {
		return text(k.ask(&describe).(*kmsg.DescribeConfigsResponse).Resources[0].Configs[0].Value) == value
	})
}

// barrier waits until the coordinator has all earlier changes of metadata. The broker shows a change
// before it hands it to the coordinator, but finishes that before it shows a later one.
func (k *kafkaSite) barrier() {
	k.setGroupConfig("barrier", "consumer.session.timeout.ms", 50_000)
	k.setGroupConfig("barrier", "consumer.session.timeout.ms", 50_001)
}

func (k *kafkaSite) createTopic(name string, partitions int32) [16]byte {
	req := kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 30_000,
		Topics: []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: partitions, ReplicationFactor: 1}}}
	topic := k.ask(&req).(*kmsg.CreateTopicsResponse).Topics[0]
	k.check("create "+name, topic.ErrorCode)
	k.barrier()
	return topic.TopicID
}

func (k *kafkaSite) growTopic(name string, partitions int32) {
	req := kmsg.CreatePartitionsRequest{Version: 3, TimeoutMillis: 30_000, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: name, Count: partitions}}}
	k.check("grow "+name, k.ask(&req).(*kmsg.CreatePartitionsResponse).Topics[0].ErrorCode)
	k.barrier()
}

func (k *kafkaSite) deleteTopic(name string) {
	req := kmsg.DeleteTopicsRequest{Version: 5, TimeoutMillis: 30_000, TopicNames: []string{name}}
	k.check("delete "+name, k.ask(&req).(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode)
	k.barrier()
}

func (k *kafkaSite) advance(d time.Duration) { time.Sleep(d) }

func (k *kafkaSite) beginTransaction(id string) (int64, int16) {
	k.await("a producer id", func() bool {
		if p := k.producers[id]; p == nil || p.ErrorCode != 0 {
			req := kmsg.InitProducerIDRequest{Version: 2, TransactionalID: &id, TransactionTimeoutMillis: 60_000}
			k.producers[id] = k.ask(&req).(*kmsg.InitProducerIDResponse)
		}
		return k.producers[id].ErrorCode == 0
	})
	p := k.producers[id]
	add := kmsg.AddOffsetsToTxnRequest{Version: 3, TransactionalID: id, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Group: "g"}
	k.await("a transaction", func() bool { return k.ask(&add).(*kmsg.AddOffsetsToTxnResponse).ErrorCode == 0 })
	return p.ProducerID, p.ProducerEpoch
}

func (k *kafkaSite) endTransaction(id string, commit bool) {
	p := k.producers[id]
	end := kmsg.EndTxnRequest{Version: 3, TransactionalID: id, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Commit: commit}
	k.check("end the transaction", k.ask(&end).(*kmsg.EndTxnResponse).ErrorCode)
	describe := kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{id}}
	k.await("the transaction's marker", func() bool {
		return strings.HasPrefix(k.ask(&describe).(*kmsg.DescribeTransactionsResponse).TransactionStates[0].State, "Complete")
	})
}

func (k *kafkaSite) log() []byte {
	return fetchLog(k.story.remote.ctx, k.story.t, k.story.remote.addr)[k.logStart:]
}

func (k *kafkaSite) loadKafkas() {
	if flag.Lookup("rewrite").Value.String() != "true" {
		return
	}
	data, err := json.MarshalIndent(kafkasLog{TopicIDs: k.story.topicIDs(), Batches: k.log()}, "", " ")
	if err == nil {
		err = os.WriteFile(k.logFile, append(data, '\n'), 0o644)
	}
	if err != nil {
		k.story.t.Fatal(err)
	}
}
