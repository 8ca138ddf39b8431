package durability_test

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/assembly"
	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/brokers/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/tests/durability"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

var (
	lossSeed   = flag.Uint64("losses.seed", 1, "seed of the first round of TestReportedLossesAreTheMissingRecords")
	lossRounds = flag.Uint64("losses.rounds", 8, "how many rounds it plays")
)

const (
	lossTopic      = "t"
	lossPartitions = 2
	// Producers and faults act on the same grid of time, so that faults also hit requests in progress.
	lossTick = 20 * time.Millisecond
)

// sentRecord is what both a client and the cluster's report know of a record.
type sentRecord struct {
	lossSender
	offset int64
}

type lossSender struct {
	client    string
	acks      int16
	partition int32
}

// lossRound is a cluster under random faults, with what its clients know.
type lossRound struct {
	t    *testing.T
	c    *inProcess
	in   cluster.Inside
	rng  *rand.Rand
	dir  string // of the logs, or "" if they are in memory
	down map[int32]bool

	damaged bool // a disk

	mu         sync.Mutex
	acked      map[string]sentRecord // by value, which is unique
	unanswered map[lossSender]int    // records
	deleted    map[string]bool       // on request
}

// lossTally counts over all rounds.
type lossTally struct {
	acked, lostWithOne, lostWithAll, unanswered int
	lossy, late, back, undecided                int // rounds
}

// The cluster's list of lost records equals what the producers find missing in the end. It may have more
// only where a producer got no answer. If a damaged disk has made a leader use an epoch and offset twice,
// the cluster may say that it cannot tell.
func TestReportedLossesAreTheMissingRecords(t *testing.T) {
	var tally lossTally
	for seed := *lossSeed; seed < *lossSeed+*lossRounds; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { playLossRound(t, seed, &tally) })
		})
	}
	t.Logf("%d of %d rounds lost records: of %d acknowledged, %d with acks=1 and %d with acks=all; %d more were reported whose answer never arrived; "+
		"a deposed leader lost records in %d rounds, records came back in %d, and the cluster could not tell in %d",
		tally.lossy, *lossRounds, tally.acked, tally.lostWithOne, tally.lostWithAll, tally.unanswered, tally.late, tally.back, tally.undecided)
	if *lossRounds >= 8 && (tally.lostWithOne == 0 || tally.lostWithAll == 0) {
		t.Error("the faults must lose records of both kinds, or nothing is tested")
	}
}

func playLossRound(t *testing.T, seed uint64, tally *lossTally) {
	t.Cleanup(func() { time.Sleep(time.Minute) }) // closed clients leave goroutines that wait for timers
	r := &lossRound{t: t, rng: rand.New(rand.NewPCG(seed, 0)), down: map[int32]bool{},
		acked: map[string]sentRecord{}, unanswered: map[lossSender]int{}, deleted: map[string]bool{}}
	release, unclean := []string{"3.9", "2.6", "3.5", "2.3"}[seed%4], r.rng.IntN(3) > 0
	if r.rng.IntN(3) == 0 {
		r.dir = t.TempDir()
	}
	r.c = startInProcess(t, 3, release, func(o *assembly.ClusterOptions) {
		o.Network = assembly.NewMemory().Network()
		cluster.AllowNarration(o)
		for i := range o.Brokers {
			if r.dir != "" {
				o.Brokers[i].Broker.Logs.Dirs = []string{filepath.Join(r.dir, strconv.Itoa(i+1))}
			}
		}
	})
	r.in = cluster.Inside{Cluster: r.c.Cluster}
	cluster.Narrate(r.c.Cluster, cluster.NewNarrator(nil))
	defer func() {
		if t.Failed() {
			t.Logf("release %s, unclean elections %v, on disk %v", release, unclean, r.dir != "")
			for _, line := range r.in.Timeline(t.Context()) {
				t.Log(line.Time.Format("04:05.000"), line.Message)
			}
		}
	}()
	r.must(cluster.CreateConfiguredTopic(t.Context(), r.c.Cluster, cluster.Topic{Name: lossTopic, Partitions: lossPartitions, Replication: 2 + r.rng.IntN(2)},
		map[string]string{"unclean.leader.election.enable": strconv.FormatBool(unclean)}))
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second)))

	producing, stop := context.WithCancel(t.Context())
	var producers sync.WaitGroup
	for i, acks := range []int16{brokers.AcksLeader, brokers.AcksAll, brokers.AcksLeader, brokers.AcksAll} {
		producers.Go(func() {
			r.produce(producing, fmt.Sprint("producer-", i), acks, rand.New(rand.NewPCG(seed, uint64(i+1))))
		})
	}
	for range 25 {
		time.Sleep(time.Until(time.Now().Truncate(lossTick).Add(time.Duration(1+r.rng.IntN(40)) * lossTick)))
		r.disturb()
	}
	stop()
	producers.Wait()
	r.must(r.c.Heal(t.Context()))
	time.Sleep(10 * time.Second)
	r.compare(tally)
}

func (r *lossRound) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// ask sends a request on a connection of its own. sent is false if the broker cannot have got it.
func (r *lossRound) ask(client string, broker int32, req kmsg.Request) (resp kmsg.Response, sent bool) {
	ctx, cancel := context.WithTimeout(r.t.Context(), 5*time.Second)
	defer cancel()
	conn, err := wire.Dial(ctx, r.c.Bootstrap()[broker-1], wire.DialOptions{ClientID: client, Dialer: r.c.net.Dial})
	if err != nil {
		return nil, false
	}
	defer conn.Close()
	if resp, err = conn.Request(ctx, req); err != nil {
		return nil, true
	}
	return resp, true
}

// produce stays with a broker until that refuses, as a client does, even if the broker has been deposed.
func (r *lossRound) produce(ctx context.Context, client string, acks int16, rng *rand.Rand) {
	var leaders [lossPartitions]int32
	for n := 0; ctx.Err() == nil; n++ {
		time.Sleep(time.Duration(1+rng.IntN(8)) * lossTick)
		from := lossSender{client, acks, rng.Int32N(lossPartitions)}
		records := make([]commitlog.Record, 1+rng.IntN(3))
		for i := range records {
			records[i] = commitlog.Record{Timestamp: time.Now().UnixMilli(), Value: fmt.Appendf(nil, "%s %d %d", client, n, i)}
		}
		resp, sent := r.ask(client, 1+leaders[from.partition], &kmsg.ProduceRequest{Version: 7, Acks: acks, TimeoutMillis: 2000,
			Topics: []kmsg.ProduceRequestTopic{{Topic: lossTopic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: from.partition, Records: commitlog.Encode(records...)}}}}})
		answer := kmsg.ProduceResponseTopicPartition{ErrorCode: -1}
		if resp != nil {
			answer = resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		}
		r.mu.Lock()
		if answer.ErrorCode == 0 {
			for i, record := range records {
				r.acked[string(record.Value)] = sentRecord{from, answer.BaseOffset + int64(i)}
			}
		} else {
			leaders[from.partition] = (leaders[from.partition] + 1) % 3
		}
		if sent && resp == nil {
			r.unanswered[from] += len(records)
		}
		r.mu.Unlock()
	}
}

// disturb applies a random fault. One that the cluster's state does not allow is refused, which does no harm.
func (r *lossRound) disturb() {
	id, tp := 1+r.rng.Int32N(3), kafka.TopicPartition{Topic: lossTopic, Partition: r.rng.Int32N(lossPartitions)}
	do := func(op durability.Op, peer int32) bool {
		return r.c.Do(r.t.Context(), durability.Act{Op: op, Broker: id, Peer: peer}) == nil
	}
	if r.down[id] {
		r.damageDisk(id, tp)
		r.down[id] = !do(durability.Restart, 0)
		return
	}
	switch r.rng.IntN(14) {
	case 0, 1, 2:
		r.down[id] = do(durability.Kill, 0)
	case 3:
		r.down[id] = do(durability.Crash, 0)
	case 4, 5:
		do(durability.Pause, 0)
	case 6:
		do(durability.Resume, 0)
		do(durability.Mend, 0)
	case 7:
		do(durability.Cut, 1+id%3)
	case 8: // a deposed leader that does not hear of it
		do(durability.Cut, controllerID)
		do(durability.Expire, 0)
	case 9:
		do(durability.Expire, 0)
	case 10:
		do("bounce", 0)
	case 11:
		do(durability.Failover, 0)
	case 12:
		plan := fmt.Appendf(nil, `{"version":1,"partitions":[{"topic":%q,"partition":%d,"replicas":[%d,%d]}]}`, tp.Topic, tp.Partition, id, 1+id%3)
		_, _ = r.c.zk.Create(zkpaths.ReassignPartitions, plan, 0, zk.WorldACL(zk.PermAll)) // an earlier one may still be there
	case 13:
		r.deleteRecords(tp)
	}
}

// damageDisk may wipe the disk of a broker that is down, or take the end of a log, as a loss of power does.
func (r *lossRound) damageDisk(id int32, tp kafka.TopicPartition) {
	if r.dir == "" {
		return
	}
	synctest.Wait() // until the broker's last writes are done
	dir := filepath.Join(r.dir, fmt.Sprint(id))
	switch r.rng.IntN(3) {
	case 0:
		r.damaged = true
		r.must(os.RemoveAll(dir))
	case 1:
		if segments, _ := filepath.Glob(filepath.Join(dir, tp.String(), "*.log")); len(segments) > 0 {
			r.damaged = true
			last := segments[len(segments)-1]
			info, err := os.Stat(last)
			r.must(err)
			r.must(os.Truncate(last, r.rng.Int64N(info.Size()+1)))
		}
	}
}

// read returns the committed values by offset, if the leader in ZooKeeper serves in its present epoch.
func (r *lossRound) read(tp kafka.TopicPartition) (leader int32, values map[int64]string, ok bool) {
	l, _ := r.in.Leadership(tp)
	if l.Leader < 0 {
		return 0, nil, false
	}
	leader, values = int32(l.Leader), map[int64]string{}
	resp, _ := r.ask("reader", leader, &kmsg.ListOffsetsRequest{Version: 4, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: tp.Topic,
		Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: tp.Partition, CurrentLeaderEpoch: l.LeaderEpoch, Timestamp: brokers.EarliestOffset}}}}})
	if resp == nil || resp.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].ErrorCode != 0 {
		return 0, nil, false
	}
	for next := resp.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset; ; {
		resp, _ := r.ask("reader", leader, &kmsg.FetchRequest{Version: 10, ReplicaID: -1, MaxBytes: 1 << 20, SessionEpoch: -1, Topics: []kmsg.FetchRequestTopic{{Topic: tp.Topic,
			Partitions: []kmsg.FetchRequestTopicPartition{{Partition: tp.Partition, CurrentLeaderEpoch: l.LeaderEpoch, FetchOffset: next, PartitionMaxBytes: 1 << 20}}}}})
		if resp == nil {
			return 0, nil, false
		}
		answer := resp.(*kmsg.FetchResponse).Topics[0].Partitions[0]
		if len(answer.RecordBatches) == 0 {
			return leader, values, answer.ErrorCode == 0
		}
		for batch, err := range commitlog.Batches(answer.RecordBatches) {
			r.must(err)
			records, err := batch.Records()
			r.must(err)
			for _, record := range records {
				if record.Offset >= next {
					values[record.Offset] = string(record.Value)
				}
			}
			next = batch.LastOffset() + 1
		}
	}
}

// deleteRecords deletes some or all of the committed records, and notes which those were.
func (r *lossRound) deleteRecords(tp kafka.TopicPartition) {
	synctest.Wait() // so that no election comes between reading and deleting
	leader, values, ok := r.read(tp)
	if !ok || len(values) == 0 {
		return
	}
	offsets := slices.Sorted(maps.Keys(values))
	offsets = offsets[:min(len(offsets), 1+r.rng.IntN(2*len(offsets)))]
	resp, _ := r.ask("admin", leader, &kmsg.DeleteRecordsRequest{Version: 1, Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: tp.Topic,
		Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: tp.Partition, Offset: offsets[len(offsets)-1] + 1}}}}})
	if resp == nil {
		r.t.Fatal("DeleteRecords got no answer")
	}
	// The leader has deleted them even if its followers are too slow.
	if code := kafka.ErrorCode(resp.(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0].ErrorCode); code != kafka.NoError && code != kafka.RequestTimedOut {
		r.t.Fatal("DeleteRecords:", code)
	}
	for _, offset := range offsets {
		r.deleted[values[offset]] = true
	}
}

func (r *lossRound) compare(tally *lossTally) {
	var logs [lossPartitions]map[int64]string
	for p := range int32(lossPartitions) {
		var ok bool
		if _, logs[p], ok = r.read(kafka.TopicPartition{Topic: lossTopic, Partition: p}); !ok {
			r.t.Fatalf("partition %d cannot be read after all faults have ended", p)
		}
	}
	losses, err := r.in.LostRecords(r.t.Context())
	if err != nil && r.damaged && strings.Contains(err.Error(), "in the same leader epoch") {
		r.t.Log(err)
		tally.undecided++
		return
	}
	r.must(err)
	reported := map[sentRecord]int{} // an offset can be lost several times
	for _, l := range losses {
		for offset := l.FirstOffset; offset <= l.LastOffset; offset++ {
			reported[sentRecord{lossSender{l.ClientID, l.Acks, l.Partition}, offset}]++
		}
	}
	missing := map[int16]int{}
	for value, record := range r.acked {
		if logs[record.partition][record.offset] == value || r.deleted[value] {
			continue
		}
		missing[record.acks]++
		if reported[record]--; reported[record] < 0 {
			r.t.Errorf("overlooked: %+v", record)
		}
	}
	for record, n := range reported {
		if n <= 0 {
			continue
		}
		tally.unanswered += n
		if r.unanswered[record.lossSender] -= n; r.unanswered[record.lossSender] < 0 {
			r.t.Errorf("invented: %+v", record)
		}
	}
	tally.acked += len(r.acked)
	tally.lostWithOne += missing[brokers.AcksLeader]
	tally.lostWithAll += missing[brokers.AcksAll]
	tally.lossy += min(1, len(missing))
	lines := fmt.Sprint(r.in.Timeline(r.t.Context()))
	tally.late += min(1, strings.Count(lines, "a deposed leader took them"))
	tally.back += min(1, strings.Count(lines, " back: "))
}
