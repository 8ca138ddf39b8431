package remedies

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// These troubles are found by general signs, which do not depend on how they came about.
func init() {
	troubles = append(troubles,
		trouble{name: "a reassignment is undone in the replica list alone", findings: "reassignment-inconsistent", cause: func(s scene) { s.undoByHand("x", "b") }},
		trouble{name: "that leaves the target empty", findings: "reassignment-inconsistent", cause: func(s scene) { s.undoByHand("x", "ab") }},
		trouble{name: "the cluster id is replaced", findings: "cluster-id-changed", probe: true, cause: scene.replaceClusterID,
			alone: true}, // most others restart a broker, which would exit
		trouble{name: "the producer ids are deleted", findings: "producer-ids-lost", probe: true, cause: func(s scene) { s.remove(zkpaths.ProducerIDBlock) }},
	)
}

func (s scene) undoByHand(adding, removing string) {
	s.editTopic(func(t *zkpaths.Topic) {
		t.Version = max(t.Version, 2)
		t.Partitions[0].Adding, t.Partitions[0].Removing = s.ids(adding), s.ids(removing)
	})
}

func (s scene) replaceClusterID() {
	s.remove(zkpaths.ClusterID)
	s.put(zkpaths.ClusterID, string(zkpaths.EncodeClusterID("AAAAAAAAAAAAAAAAAAAAAQ")))
}

func (s scene) wantNoAlarm() {
	s.t.Helper()
	s.says("doctor --probe --ignore leaders-unbalanced --ignore internal-* --ignore single-replica", 0, `0 errors, 0 warnings.* ok$`)
}

// commit stores an offset of the first partition for a group without members.
func (s scene) commit(group string, offset int64) {
	client, err := kgo.NewClient(kgo.SeedBrokers(hostName(s.live()[0])+":9092"), kgo.Dialer(s.dial))
	s.must(err)
	defer client.Close()
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.Generation = group, -1
	req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: s.topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}}}
	resp, err := req.RequestWith(s.t.Context(), client)
	s.must(err)
	if code := kafka.ErrorCode(resp.Topics[0].Partitions[0].ErrorCode); code != kafka.NoError {
		s.t.Fatal(code)
	}
}

func TestAReassignmentThatContradictsItself(t *testing.T) {
	onScene(t, kafka.V3_9IV0, "ab", func(s scene) {
		s.undoByHand("x", "ab")
		s.says("doctor", 1, `^error reassignment-inconsistent t1-0: .*target has no replicas.*fail at every election.* 1 error`)
		s.says("rehearse failover", 0, `^possible, with warnings.*differs-from-kafka t1-0`)
		s.says("kraft check", 1, `reassignment-inconsistent t1-0`)
	})
}

func TestAControllerEpochThatKeepsRising(t *testing.T) {
	onScene(t, kafka.V3_9IV0, "ab", func(s scene) {
		// depose has a new controller elected after each of the pauses, while doctor runs.
		depose := func(pauses ...time.Duration) (wait func()) {
			done := make(chan struct{})
			go func() {
				defer close(done)
				for _, pause := range pauses {
					time.Sleep(pause)
					_ = s.conn.Delete(zkpaths.Controller, -1) // the last election may not be over
				}
			}()
			return func() { <-done; s.settle() }
		}
		const beat = 700 * time.Millisecond
		loop := []time.Duration{beat, beat, beat, beat, beat, beat, beat, beat, beat, beat, beat, beat, beat, beat}
		wait := depose(loop...)
		time.Sleep(5 * beat)
		s.says("doctor", 1, `^error controller-loop /controller_epoch: the epoch rose from \d+ to \d+ in 4s`)
		wait()

		wait = depose(0, 2*time.Second, 2*time.Second) // as in a takeover, one falls into each pause
		time.Sleep(time.Second)
		s.wantNoAlarm()
		wait()

		s.kill(s.id('b'))
		wait = depose(loop...)
		time.Sleep(beat)
		s.says("doctor --probe", 1, `controller-loop .*broker-down|broker-down .*controller-loop`)
		wait()
	})
}

func TestADefaultQuotaThatStopsEveryClient(t *testing.T) {
	onScene(t, kafka.V3_9IV0, "ab", func(s scene) {
		quota := func(entity, rate string) {
			s.put(zkpaths.EntityConfigPath(entity), string(zkpaths.EncodeConfig(map[string]string{"producer_byte_rate": rate})))
		}
		quota("clients/<default>", "1048576")
		s.wantNoAlarm()
		quota("clients/<default>", "10")
		s.says("doctor --probe", 1, `^error quota-too-low /config/clients/<default>: .*producer_byte_rate=10`)
		quota("clients/billing", "1048576")
		s.says("doctor --probe", 0, `^warning quota-too-low`)
	})
}

// To the broker, a directory that is not mounted is an empty one.
func TestALogDirectoryThatIsNotMounted(t *testing.T) {
	for _, version := range []kafka.ProtocolVersion{kafka.V3_9IV0, oldRelease} {
		onScene(t, version, "d", func(s scene) {
			s.create(kafka.OffsetsTopic, "ab")
			s.settle()
			s.commit("billing", 1)
			s.restart(s.id('d'))
			s.wantNoAlarm()
			s.kill(s.id('d'))
			s.wipe(s.id('d'))
			s.start(s.id('d'))
			s.says("doctor --probe", 1, `^error log-behind-consumers t1-0: group "billing" has committed offset 1 of t1-0, but the log on broker 14 ends at 0.*not mounted`)
		})
	}
}

func TestAllBrokersAgreeAgainstTheClusterID(t *testing.T) {
	onScene(t, kafka.V3_9IV0, "ab", func(s scene) {
		id, err := zkpaths.DecodeClusterID([]byte(s.zk.Data(zkpaths.ClusterID)))
		s.must(err)
		s.replaceClusterID()
		text := s.says("doctor --probe", 1, `^error cluster-id-changed /cluster/id: .*zk set /cluster/id .*`+regexp.QuoteMeta(id)+`.*--force.* 1 error`)
		if strings.Contains(text, "advertised.listeners") {
			s.t.Errorf("the addresses are blamed: %s", text)
		}
		// If no topic is older than the id, ZooKeeper may have begun anew, and the id is all that keeps brokers from starting.
		s.remove(zkpaths.TopicPath("pay"))
		s.remove(s.path())
		s.says("doctor --probe", 1, `cluster-id-changed .*ZooKeeper lost its data.*docs/recovery\.md`)
	})
}

// The election after the death raises ZooKeeper's leader epoch to that of the brokers.
func TestABrokersDeathDoesNotHideARestoredBackup(t *testing.T) {
	for _, version := range []kafka.ProtocolVersion{kafka.V3_9IV0, oldRelease} {
		for _, victim := range "bcd" {
			onScene(t, version, "bcd", func(s scene) {
				backup := s.zk.Data(s.statePath())
				s.down("b")
				s.start(s.id('b'))
				s.put(s.statePath(), backup)
				s.kill(s.id(victim))
				s.says("doctor --probe", 1, `^ZooKeeper is behind the brokers: restart nothing.* zookeeper-behind t1-0`)
			})
		}
	}
}

// After a failover, the same state could have been written by hand.
func TestDoctorSaysWhenItCannotTellARestoredBackup(t *testing.T) {
	onScene(t, kafka.V3_9IV0, "bcd", func(s scene) {
		backup := s.zk.Data(s.statePath())
		s.down("b")
		if text := s.says("doctor --probe", 1, `broker-down`); strings.Contains(text, "restored from a backup") {
			s.t.Errorf("a broker is merely down: %s", text)
		}
		s.start(s.id('b'))
		s.put(s.statePath(), backup)
		s.kill(s.id('d'))
		s.remove(zkpaths.Controller)
		s.settle()
		s.says("doctor --probe", 1, `not checked: whether ZooKeeper was restored from a backup`)
	})
}
