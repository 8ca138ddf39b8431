package remedies

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math/rand"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Whatever was damaged, doctor must not say "ok" if a client then fails, and rehearse must not say "safe"
// if the restart then loses a record.
func TestVerdictsAfterAnyDamage(t *testing.T) {
	all := seedsToTry(t, 30, 1, 2, 3)
	seen := map[verdicts]int{}
	var judged, oks, safes int
	for _, seed := range all {
		inBubble(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			rng := rand.New(rand.NewSource(seed))
			v := &randomDamage{trial: newTrial(t, circumstances{version: []kafka.ProtocolVersion{kafka.V3_9IV0, oldRelease}[seed%2]}), rng: rng}
			v.liveThroughAPast()
			partitions := v.partitions()
			for range 1 + rng.Intn(2) {
				v.damage()
			}
			v.keepWriting(partitions, choose(v, 3*time.Second, 25*time.Second, 70*time.Second))
			var got verdicts
			got.ok, got.works = v.checkDoctor(partitions)
			got.safe = v.checkRehearse(choose(v, v.live()...), partitions)
			seen[got]++
		})
	}
	for got, n := range seen {
		t.Logf("%4d %+v", n, got)
		judged += n
		if got.ok {
			oks += n
		}
		if got.safe {
			safes += n
		}
	}
	// A tool that never approves would pass the checks above. A few other seeds may all do real harm.
	enough := judged >= 30 || *seeds == "" && judged == len(all)
	if enough && (oks == 0 || safes == 0) {
		t.Errorf("in %d runs, doctor said ok %d times and rehearse said safe %d times; each must approve of harmless damage", judged, oks, safes)
	}
}

// verdicts is what a run has found: doctor says ok, the client works, rehearse says safe.
type verdicts struct{ ok, works, safe bool }

// keepWriting is needed because only traffic shows that a link is cut.
func (v *randomDamage) keepWriting(partitions []kafka.TopicPartition, d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(4 * time.Second) {
		v.tryAll(partitions, v.write)
	}
}

// checkDoctor requires that a client works if doctor says ok.
func (v *randomDamage) checkDoctor(partitions []kafka.TopicPartition) (ok, works bool) {
	ok = v.verdict("ok", strings.HasSuffix, "doctor")
	err := v.persist(partitions, func(m metadata, tp kafka.TopicPartition) error {
		return cmp.Or(v.write(m, tp), v.read(m, tp, v.records))
	})
	if ok && err != nil {
		v.t.Fatalf("doctor says ok, but %v", err)
	}
	return ok, err == nil
}

// checkRehearse restarts a broker if rehearse says that this is safe.
func (v *randomDamage) checkRehearse(id kafka.BrokerID, partitions []kafka.TopicPartition) (safe bool) {
	if safe = v.verdict("safe", strings.HasPrefix, "rehearse", "restart", fmt.Sprint(id)); safe {
		v.checkRestart(id, partitions)
	}
	return safe
}

// verdict runs a tool that asks the brokers, and reports whether a line of its output has the word.
func (c *trial) verdict(word string, has func(line, word string) bool, args ...string) bool {
	stdout, stderr, code := c.call(nil, append(args, "--probe", "--zookeeper", zooKeeperAddress)...)
	c.tell("$ %v\n%.1500s%.500sexit code %d", args, stdout, stderr, code)
	return code == 0 && slices.ContainsFunc(strings.Split(stdout, "\n"), func(line string) bool { return has(line, word) })
}

// checkRestart requires that each record is still on a disk after a restart, and readable if it was before.
// Cut links are mended first, since only then do followers truncate, and a partition that waits has lost nothing.
func (v *randomDamage) checkRestart(id kafka.BrokerID, partitions []kafka.TopicPartition) {
	onDisk := func(r *record) bool { return len(v.holders(r.TopicPartition, r.value)) > 0 }
	stored := slicesx.Filter(v.records, onDisk)
	readable := slicesx.Filter(partitions, func(tp kafka.TopicPartition) bool {
		return len(v.tryAll([]kafka.TopicPartition{tp}, func(m metadata, tp kafka.TopicPartition) error { return v.read(m, tp, stored) })) == 0
	})
	v.fault(id, "stop")
	v.hosts[id].stop()
	v.hosts[id].process = nil
	v.hosts[id].withoutZooKeeper.Store(false)
	v.start(id)
	v.mend()
	for _, r := range stored {
		if !onDisk(r) {
			v.t.Fatalf("rehearse says safe, but the restart has destroyed %s of %s", r.value, r.TopicPartition)
		}
	}
	// One broker's metadata is enough. In old releases, a broker that registers again can refuse the controller's
	// first requests, and stays out of date whatever was restarted.
	found := map[kafka.TopicPartition]bool{}
	err := v.persist(readable, func(m metadata, tp kafka.TopicPartition) error {
		err := v.read(m, tp, stored)
		if found[tp] = found[tp] || err == nil; found[tp] {
			return nil
		}
		return err
	})
	if err != nil {
		v.t.Fatalf("rehearse says safe, but after the restart %v", err)
	}
}

// metadata is one broker's answer. A client knows nothing else, and may have asked any broker.
type metadata struct{ *kmsg.MetadataResponse }

// tryAll does something with each partition by the metadata of each registered broker, and returns the failures.
func (v *randomDamage) tryAll(partitions []kafka.TopicPartition, do func(metadata, kafka.TopicPartition) error) map[kafka.TopicPartition]error {
	failed, done := map[kafka.TopicPartition]error{}, map[string]bool{}
	for _, id := range slicesx.Filter(v.live(), v.registered) {
		resp, err := v.request(id, &kmsg.MetadataRequest{Version: v.ifTopicIDs(12, 8)})
		if err != nil {
			continue // the client asks another
		}
		m := metadata{resp.(*kmsg.MetadataResponse)}
		for _, tp := range partitions {
			topic, p := m.find(tp)
			if key := fmt.Sprint(tp, topic.TopicID, p.Leader, p.LeaderEpoch); !done[key] {
				done[key] = true
				if err := do(m, tp); err != nil {
					failed[tp] = fmt.Errorf("a client that asks broker %d fails on %s (leader %d, epoch %d): %w", id, tp, p.Leader, p.LeaderEpoch, err)
				}
			}
		}
	}
	for _, tp := range partitions {
		if len(done) == 0 {
			failed[tp] = fmt.Errorf("no broker gives metadata for %s", tp)
		}
	}
	return failed
}

// persist repeats tryAll for the partitions that fail, as long as Kafka's producer would.
func (v *randomDamage) persist(partitions []kafka.TopicPartition, do func(metadata, kafka.TopicPartition) error) error {
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(10 * time.Second) {
		failed := v.tryAll(partitions, do)
		if partitions = slices.SortedFunc(maps.Keys(failed), kafka.TopicPartition.Compare); len(partitions) == 0 {
			return nil
		} else if time.Now().After(end) {
			return failed[partitions[0]]
		}
	}
}

func (c *trial) ifTopicIDs(with, without int16) int16 {
	if c.version.AtLeast(kafka.V2_8IV0) {
		return with
	}
	return without
}

func (m metadata) find(tp kafka.TopicPartition) (kmsg.MetadataResponseTopic, kmsg.MetadataResponseTopicPartition) {
	for _, topic := range m.Topics {
		for _, p := range topic.Partitions {
			if *topic.Topic == tp.Topic && p.Partition == tp.Partition {
				return topic, p
			}
		}
	}
	return kmsg.MetadataResponseTopic{}, kmsg.MetadataResponseTopicPartition{Leader: -1}
}

// leader returns an error unless the metadata has the leader's address.
func (m metadata) leader(tp kafka.TopicPartition) (kafka.BrokerID, error) {
	_, p := m.find(tp)
	i := slices.IndexFunc(m.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == p.Leader })
	if i < 0 {
		return 0, kerr.LeaderNotAvailable
	}
	var id kafka.BrokerID
	_, err := fmt.Sscanf(m.Brokers[i].Host, "broker-%d", &id)
	return id, err
}

func (v *randomDamage) write(m metadata, tp kafka.TopicPartition) error {
	leader, err := m.leader(tp)
	if err != nil {
		return err
	}
	return v.produceAt(leader, tp)
}

// read fetches a whole partition, by its topic's id where there is one, and expects its records among the given ones.
func (v *randomDamage) read(m metadata, tp kafka.TopicPartition, records []*record) error {
	leader, err := m.leader(tp)
	if err != nil {
		return err
	}
	topic, p := m.find(tp)
	req := &kmsg.FetchRequest{Version: 11, ReplicaID: -1, MaxBytes: 1 << 20, SessionEpoch: -1, Topics: []kmsg.FetchRequestTopic{{Topic: tp.Topic, TopicID: topic.TopicID,
		Partitions: []kmsg.FetchRequestTopicPartition{{Partition: tp.Partition, CurrentLeaderEpoch: p.LeaderEpoch, LastFetchedEpoch: -1, PartitionMaxBytes: 1 << 20}}}}}
	if topic.TopicID != [16]byte{} {
		req.Version = 13
	}
	resp, err := v.request(leader, req)
	if err != nil {
		return err
	}
	row := resp.(*kmsg.FetchResponse).Topics[0].Partitions[0]
	for _, r := range records {
		if row.ErrorCode == 0 && r.TopicPartition == tp && !bytes.Contains(row.RecordBatches, r.value) {
			return fmt.Errorf("%s is not served, and is on brokers %v", r.value, v.holders(tp, r.value))
		}
	}
	return kerr.ErrorForCode(row.ErrorCode)
}
