package durability_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/pending"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A controller is stopped at the end of a reassignment whose old leader is slow. A producer that has been connected
// all along then writes with acks=1.
func TestHandOverAtTheEndOfAReassignment(t *testing.T) {
	for i, v := range []kafka.ProtocolVersion{kafka.V3_9IV0, kafka.V2_2IV0} {
		for j, when := range []string{"a new leader", "the topic znode"} {
			for _, successor := range []string{"ours", "Kafka's"} {
				t.Run(fmt.Sprint(v, "/", when, "/", successor), func(t *testing.T) {
					t.Parallel()
					synctest.Test(t, func(t *testing.T) { handOver(t, v, []int{2, 18}[(i+j+1)%2], j == 1, successor == "ours") })
				})
			}
		}
	}
}

func handOver(t *testing.T, v kafka.ProtocolVersion, partitions int, afterWrite, readsNotes bool) {
	s := newSite(t, v)
	s.addBroker(1, 18*time.Second, false)
	s.addBroker(2, 18*time.Second, false)
	stop := s.addController(true)
	s.createTopic(slices.Repeat([][]kafka.BrokerID{{1}}, partitions))
	producer := s.client(1, kgo.RequiredAcks(kgo.LeaderAck()), kgo.ProducerLinger(0))
	defer producer.Close()
	produce := func(value string) {
		for p := range partitions {
			s.must(producer.ProduceSync(t.Context(), &kgo.Record{Topic: siteTopic, Partition: int32(p), Value: []byte(value)}).FirstErr())
			s.acked[p] = append(s.acked[p], value)
		}
	}
	produce("before")

	var plan []zkpaths.Reassignment
	for p := range partitions {
		s.replicas[p] = []kafka.BrokerID{2}
		plan = append(plan, zkpaths.Reassignment{Partition: kafka.TopicPartition{Topic: siteTopic, Partition: int32(p)}, Replicas: s.replicas[p]})
	}
	s.slow.Store(true)
	_, err := s.zk.Write(t.Context(), zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.Create, Path: zkpaths.ReassignPartitions, Data: zkpaths.EncodeReassignments(plan)}})
	s.must(err)
	s.until("the first move ends", func() bool {
		topic, _ := zkpaths.DecodeTopic(siteTopic, s.node(zkpaths.TopicPath(siteTopic)).Data)
		return s.states()[0].Leader == 2 && (!afterWrite || len(topic.Partitions[0].Replicas) == 1)
	})
	stop()
	if !readsNotes {
		_, err := s.zk.Write(t.Context(), zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.Delete, Path: pending.DeletionNotes + "/" + siteTopic, Version: zkpaths.AnyVersion}})
		s.must(err)
	}
	s.addController(true)
	s.until("all moves have ended", func() bool { return s.node(zkpaths.ReassignPartitions).Code == zkpaths.NoNode })
	time.Sleep(10 * time.Second)
	s.slow.Store(false)

	produce("after")
	s.wantRecords()
	strays, err := filepath.Glob(filepath.Join(s.disk(1), siteTopic+"-*[0-9]"))
	s.must(err)
	if readsNotes && (len(strays) > 0 || s.node(pending.DeletionNotes).Code != zkpaths.NoNode) {
		t.Errorf("%d stray replicas, or a note, are left", len(strays))
	}
}
