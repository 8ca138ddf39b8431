package recovery

import (
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const testCluster = "Y2x1c3Rlci1vZi10ZXN0cw"

var topicIDs = map[string]string{"A": kafka.TopicID{1}.String(), "B": kafka.TopicID{2}.String()}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// scansOf makes scans from lines such as "1,2 t-0 0..10 e0@0 e3@8 time=5..9 hw=7 id=A compacted damaged":
// brokers, a folder, its offsets, its epochs with their starts, and the rest. A line may end after
// the brokers, or with the kind of a folder that is set aside.
//
// Each record is a batch, whose checksum follows from its offset and epoch, and from "own=OFFSET" on
// from the line. The time of the last one is 1000*epoch+offset unless it is given. "untimed" stands
// for format v0, "fell" for epochs that went back, and "released" for a scan of the first revision.
// "mod=", "cleaned=", "raised", "unlisted" and the broker's "active=" are what "undated" scans lack.
// "points=" is when the broker saved its recovery points.
func scansOf(lines ...string) []*logscan.Scan {
	scans := map[string]*logscan.Scan{}
	for _, line := range lines {
		words := strings.Fields(line)
		for id := range strings.SplitSeq(words[0], ",") {
			if scans[id] == nil {
				scans[id] = &logscan.Scan{Version: 1, Revision: logscan.Revision, LogDirs: []string{"/data"}, Broker: kafka.BrokerID(must(strconv.Atoi(id))), ClusterID: testCluster, MaxProducerID: 7, Replicas: []logscan.Replica{}}
			}
			if s := scans[id]; len(words) == 3 && !strings.Contains(words[2], "..") {
				s.SetAside = append(s.SetAside, logscan.Folder{Name: words[1], Kind: words[2], Topic: words[1][:1], HasRecords: !strings.Contains(line, "empty")})
			} else if len(words) > 1 {
				s.Replicas = append(s.Replicas, replicaOf(words[1:]))
				r := &s.Replicas[len(s.Replicas)-1]
				if slices.Contains(words, "released") {
					s.Revision, r.FirstBatch, r.LastBatches, r.StartRaised = 0, nil, nil, false
				} else if slices.Contains(words, "undated") {
					s.Revision, r.Cleaned, r.StartRaised = logscan.RevisionChecksums, 0, false
				}
				if _, active, ok := strings.Cut(line, "active="); ok {
					must(fmt.Sscan(active, &s.LastActive))
				}
				if _, saved, ok := strings.Cut(line, "points="); ok {
					must(fmt.Sscan(saved, &s.RecoveryPointsSaved))
				}
			}
		}
	}
	return slices.Collect(maps.Values(scans))
}

func replicaOf(words []string) logscan.Replica {
	tp := must(kafka.ParseTopicPartition(words[0]))
	r := logscan.Replica{Topic: tp.Topic, Partition: tp.Partition, LastEpoch: -1}
	must(fmt.Sscanf(words[1], "%d..%d", &r.Start, &r.End))
	own := r.End
	for _, word := range words[2:] {
		switch key, value, _ := strings.Cut(word, "="); key {
		case "time":
			must(fmt.Sscanf(value, "%d..%d", &r.FirstTime, &r.LastTime))
		case "hw":
			r.HighWatermark = must(strconv.ParseInt(value, 10, 64))
		case "own":
			own = must(strconv.ParseInt(value, 10, 64))
		case "producer":
			r.ProducerTime = must(strconv.ParseInt(value, 10, 64))
		case "start":
			r.StartNotRaised = true
		case "fell":
			r.EpochFell = true
		case "untimed", "released", "undated", "active", "points":
		case "mod":
			r.Modified = must(strconv.ParseInt(value, 10, 64))
		case "cleaned":
			r.Compacted, r.Cleaned = true, must(strconv.ParseInt(value, 10, 64))
		case "raised":
			r.StartRaised = true
		case "unlisted":
			r.Unlisted = true
		case "id":
			r.TopicID = topicIDs[value]
		case "compacted":
			r.Compacted = true
		case "damaged":
			r.Damage = "a bad batch"
		default:
			var e logscan.Epoch
			must(fmt.Sscanf(word, "e%d@%d", &e.Epoch, &e.Start))
			r.Epochs = append(r.Epochs, e)
			if e.Start < r.End || r.Start == r.End && r.End > 0 {
				r.LastEpoch = e.Epoch
			}
		}
	}
	epochAt := func(offset int64) int64 { return int64(replica{Replica: &r}.epochAt(offset)) + 1 }
	for offset := max(r.Start, r.Cleaned); offset < r.End; offset++ {
		b := logscan.Batch{Offset: offset, Checksum: uint32(1000*epochAt(offset) + offset)}
		if offset >= own {
			b.Checksum += crc32.ChecksumIEEE([]byte(strings.Join(words, " ")))
		}
		if offset == r.Start {
			r.FirstBatch = &b
		}
		if offset >= r.End-32 {
			r.LastBatches = append(r.LastBatches, b)
		}
	}
	if r.StartRaised && r.Epochs != nil { // the first segment begins with a deleted batch
		r.FirstBatch = &logscan.Batch{Checksum: uint32(1000 * (r.Epochs[0].Epoch + 1))}
	}
	if r.LastTime == 0 && r.Start < r.End && !slices.Contains(words, "untimed") {
		r.FirstTime, r.LastTime = 1000*epochAt(r.Start)+r.Start+1, 1000*epochAt(r.End-1)+r.End
	}
	return r
}

func disksOf(lines ...string) *Disks { return must(combine(scansOf(lines...), nil)) }

// znodes has payloads by path.
type znodes map[string]string

// oldTopic returns the znodes of topic t with one partition on brokers 2 and 1, and more.
func oldTopic(isr string, more znodes) znodes {
	all := znodes{
		"/brokers/topics/t":                    `{"version":3,"topic_id":"` + topicIDs["A"] + `","partitions":{"0":[2,1]}}`,
		"/brokers/topics/t/partitions/0/state": `{"controller_epoch":1,"leader":2,"version":1,"leader_epoch":4,"isr":[` + isr + `]}`,
		"/config/topics/t":                     config("retention.ms", "5"),
		zkpaths.ProducerIDBlock:                string(zkpaths.EncodeProducerBlock(zkpaths.ProducerBlock{Broker: 1, End: 999})),
		zkpaths.ClusterID:                      string(zkpaths.EncodeClusterID(testCluster)),
	}
	maps.Copy(all, more)
	return all
}

func config(pairs ...string) string {
	settings := map[string]string{}
	for pair := range slices.Chunk(pairs, 2) {
		settings[pair[0]] = pair[1]
	}
	return string(zkpaths.EncodeConfig(settings))
}

func (z znodes) tree(chroot string) *zkmeta.Tree {
	tree := zkmeta.NewTree()
	for _, path := range zkpaths.PersistentPaths(kafka.V3_9IV0) {
		tree.Put(zkmeta.Znode{Path: chroot + path})
	}
	for path, data := range z {
		tree.Put(zkmeta.Znode{Path: chroot + path, Data: []byte(data)})
	}
	return tree
}

// save writes the znodes below a chroot, as a data folder or else as a snapshot.
func (z znodes) save(t *testing.T, chroot string, folder bool) string {
	tree, name := z.tree(chroot), filepath.Join(t.TempDir(), "backup")
	if folder {
		must(0, snapshot.Load(name, tree))
	} else {
		must(0, snapshot.Save(t.Context(), name, tree, snapshot.Header{}))
	}
	return name
}

// backup returns nil if there are no znodes.
func (z znodes) backup(t *testing.T) *Backup {
	if z == nil {
		return nil
	}
	tree := z.tree("")
	return &Backup{tree: tree, cluster: must(zkmeta.Read(t.Context(), tree))}
}

// backupAt returns a backup whose last change was at a time.
func (z znodes) backupAt(t *testing.T, millis int64) *Backup {
	b := z.backup(t)
	if b != nil {
		b.cluster.Mtime = millis
	}
	return b
}

// assigning returns the znodes of a topic with the id "A", "B" or "", and the replicas of each partition, such as "1,2".
func assigning(name, id string, replicas ...string) znodes {
	topic := zkpaths.Topic{Version: 1}
	if id != "" {
		topic.Version, topic.ID = 3, must(kafka.ParseTopicID(topicIDs[id]))
	}
	all := znodes{}
	for n, list := range replicas {
		p := zkpaths.PartitionAssignment{Partition: int32(n)}
		for id := range strings.SplitSeq(list, ",") {
			p.Replicas = append(p.Replicas, kafka.BrokerID(must(strconv.Atoi(id))))
		}
		topic.Partitions = append(topic.Partitions, p)
		all[zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: name, Partition: p.Partition})] = string(zkpaths.EncodePartitionState(kafka.Leadership{
			LeaderAndISR: kafka.LeaderAndISR{Leader: p.Replicas[0], ISR: p.Replicas}}))
	}
	all[zkpaths.TopicPath(name)] = string(zkpaths.EncodeTopic(topic))
	return all
}

func (z znodes) and(more znodes) znodes {
	all := maps.Clone(z)
	maps.Copy(all, more)
	return all
}

// answered builds with the flags that questions have printed, and the operator's word that no scan is missing.
// It returns either the result or the open questions.
func answered(t *testing.T, lines []string, b *Backup, flags ...string) (*Result, Undecided) {
	t.Helper()
	values, o := map[string][]string{}, Options{Backup: b, Partitions: map[string]int32{}}
	for pair := range slices.Chunk(flags, 2) {
		values[pair[0]] = append(values[pair[0]], pair[1])
		if name, n, ok := strings.Cut(pair[1], "="); ok {
			o.Partitions[name] = int32(must(strconv.Atoi(n)))
		}
	}
	d := must(combine(scansOf(lines...), values["--ignore"]))
	d.Answer(values["--answer"])
	o.Brokers = d.brokers
	r, err := Build(d, o)
	open, ok := errors.AsType[Undecided](err)
	if err != nil && !ok {
		t.Fatal(err)
	}
	return r, open
}

// layout lists the partitions with their sorted replicas and their ISRs, which begin with the leader unless all are in sync.
func (r *Result) layout() string {
	if r == nil {
		return "nothing"
	}
	return strings.Join(slicesx.Map(r.Partitions, func(p Partition) string {
		if len(p.ISR) == len(p.Replicas) {
			p.ISR = slicesx.SortedSet(p.ISR)
		}
		return fmt.Sprintf("%s-%d %v %v", p.Topic, p.Partition, slicesx.SortedSet(p.Replicas), p.ISR)
	}), ", ")
}

// rebuilt builds with the operator's word that no scan is missing.
func rebuilt(t *testing.T, d *Disks, b *Backup) *Result {
	t.Helper()
	r, err := Build(d, Options{Backup: b, Brokers: d.brokers})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func payload(tree *zkmeta.Tree, path string) string {
	z, _ := tree.Get(path)
	return string(z.Data)
}

func wantError(t *testing.T, err error, words string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), words) {
		t.Errorf("got the error %v, want one with %q", err, words)
	}
}
