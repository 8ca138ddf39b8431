package remedies

import (
	"context"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// These troubles are found by general signs, which do not depend on how they came about.
func init() {
	troubles = append(troubles,
		trouble{name: "a reassignment is undone in the replica list alone", findings: "reassignment-inconsistent", cause: func(s scene) { s.undoByHand("x", "b") }},
		trouble{name: "that leaves the target empty", findings: "reassignment-inconsistent", cause: func(s scene) { s.undoByHand("x", "ab") }},
		trouble{name: "the cluster id is replaced", findings: "cluster-id-changed", probe: true, cause: scene.replaceClusterID,
			alone: "most others restart a broker, which would exit, or give doctor a snapshot, which it would refuse"},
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

// commit stores an offset of a topic's first partition for the group "billing".
func commit(ctx context.Context, client *kgo.Client, topic string, offset int64) error {
	return kadm.NewClient(client).CommitAllOffsets(ctx, "billing", kadm.Offsets{topic: {0: {Topic: topic, At: offset, LeaderEpoch: -1}}})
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
			client, err := kgo.NewClient(kgo.SeedBrokers("broker-11:9092"), kgo.Dialer(s.dial))
			s.must(err)
			defer client.Close()
			s.must(commit(s.t.Context(), client, s.topic, 1))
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

// A producer and a group that commits each record work throughout, also between doctor's checks.
func TestSignsRaiseNoFalseAlarm(t *testing.T) {
	alarm := regexp.MustCompile(`(?m)^(error|warning) +(\w+-flapping|disk-|high-watermark|controller-loop|reassignment-inconsistent|cluster-id|producer-ids|log-behind|brokers-not|quota|zookeeper-|views-differ)|restored from a backup`)
	for _, version := range []kafka.ProtocolVersion{kafka.V3_9IV0, oldRelease} {
		onScene(t, version, "abc", func(s scene) {
			s.create(kafka.OffsetsTopic, "abc")
			s.settle()
			defer s.keepBusy()()
			check := func(when string) {
				for range 2 {
					if stdout, stderr, code := s.call(nil, "doctor", "--probe", "--zookeeper", zooKeeperAddress); code > 1 || alarm.MatchString(stdout) {
						s.t.Errorf("%s:\n%s%s", when, stdout, stderr)
					}
					time.Sleep(time.Second)
				}
			}
			check("under traffic")
			for _, id := range brokerIDs { // the controller moves each time, or nearly
				s.hosts[id].stop()
				s.hosts[id].process = nil
				check("while a broker is stopped")
				s.launch(s.hosts[id])
				check("while it returns")
				s.says("wait --timeout 2m", 0, `in sync$`)
			}
			plan := zkpaths.EncodeReassignments([]zkpaths.Reassignment{{Partition: s.first(), Replicas: s.ids("dbc")}})
			s.fault(s.id('d'), "pause", s.first().String())
			if stdout, stderr, code := s.call(plan, "reassign", "execute", "-", "--throttle", "1000", "--zookeeper", zooKeeperAddress); code != 0 {
				s.t.Fatal(stdout, stderr)
			}
			check("during a throttled reassignment")
			s.fault(s.id('d'), "resume", s.first().String())
			check("at its end")
		})
	}
}

// keepBusy writes to the first partition, and commits the offset after each record, until stop is called.
func (s scene) keepBusy() (stop func()) {
	client, err := kgo.NewClient(kgo.SeedBrokers("broker-11:9092", "broker-12:9092"), kgo.Dialer(s.dial), kgo.DisableIdempotentWrite(), kgo.DefaultProduceTopic(s.topic))
	s.must(err)
	ctx, cancel := context.WithCancel(s.t.Context())
	committed := make(chan int)
	go func() {
		n := 0
		for ; ctx.Err() == nil; time.Sleep(700 * time.Millisecond) {
			if r, err := client.ProduceSync(ctx, kgo.StringRecord("busy")).First(); err == nil && commit(ctx, client, s.topic, r.Offset+1) == nil {
				n++
			}
		}
		committed <- n
	}()
	return func() {
		cancel()
		client.Close()
		if n := <-committed; n < 10 {
			s.t.Errorf("only %d records were committed", n)
		}
	}
}
