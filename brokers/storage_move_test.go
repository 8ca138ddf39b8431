package brokers_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/rules/quota"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// disks is a cluster whose broker 1 has t-0 in the first of its three log directories.
type disks struct {
	*cluster
	t       *testing.T
	a, b, c string
	values  []string // acknowledged
}

const folderID = "0123456789abcdef0123456789abcdef"

// withDisks runs test in virtual time, with 40 records of about 170 bytes, one to a piece.
func withDisks(t *testing.T, test func(d *disks)) {
	synctest.Test(t, func(t *testing.T) {
		root := t.TempDir()
		dirs := []string{filepath.Join(root, "a"), filepath.Join(root, "b"), filepath.Join(root, "c")}
		topic := brokers.DefaultTopicConfig()
		topic.SegmentBytes = 2000
		d := &disks{t: t, a: filepath.Join(dirs[0], "1"), b: filepath.Join(dirs[1], "1"), c: filepath.Join(dirs[2], "1")}
		d.cluster = newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{Dirs: dirs, Topic: topic, FetchPartitionBytes: 200,
			Checkpoint: time.Hour}, nil) // they are slow, and a move must write its own
		d.write(1, 40)
		test(d)
		d.end(t)
	})
}

func (d *disks) write(leader kafka.BrokerID, n int) {
	d.t.Helper()
	for range n {
		v := fmt.Sprintf("%0100d", len(d.values))
		mustProduce(d.t, d.cluster, leader, v)
		d.values = append(d.values, v)
	}
}

func (d *disks) throttle(bytesPerSecond int64) {
	none := quota.Limit{BytesPerSecond: quota.Unlimited}
	d.host.Node(1).Post(brokers.ThrottlesChanged{Leader: none, Follower: none, LogDirs: quota.Limit{BytesPerSecond: bytesPerSecond}})
}

func (d *disks) alter(tp kafka.TopicPartition, dir string, want kafka.ErrorCode) {
	d.t.Helper()
	got := make(chan kafka.ErrorCode, 1)
	d.host.Node(1).AlterLogDirs(map[kafka.TopicPartition]string{tp: dir}, func(codes map[kafka.TopicPartition]kafka.ErrorCode) { got <- codes[tp] })
	if code := <-got; code != want {
		d.t.Fatalf("%.20s to %s: %s, want %s", tp, dir, code, want)
	}
}

// halfway begins a slow move to b, and returns when a part is copied.
func (d *disks) halfway() {
	d.t.Helper()
	d.throttle(100)
	d.alter(t0, d.b, kafka.NoError)
	time.Sleep(15 * time.Second)
	if lag := d.lag(); lag <= 0 || lag >= 40 {
		d.t.Fatalf("lag %d in the middle of a move", lag)
	}
}

func (d *disks) finish() {
	d.throttle(quota.Unlimited)
	time.Sleep(6 * time.Second)
}

func (d *disks) describe() []brokers.LogDir {
	got := make(chan []brokers.LogDir, 1)
	d.host.Node(1).LogDirs(func(dirs []brokers.LogDir) { got <- dirs })
	return <-got
}

func (d *disks) lag() int64 {
	d.t.Helper()
	for _, dir := range d.describe() {
		if i := slices.IndexFunc(dir.Logs, func(r brokers.LogDirRow) bool { return r.Future }); i >= 0 {
			return dir.Logs[i].Lag
		}
	}
	d.t.Fatal("there is no future log")
	return 0
}

// expect compares what each directory holds, both as described and on disk. want is like
// "t-0 | t-0 future | failed".
func (d *disks) expect(want string) {
	d.t.Helper()
	synctest.Wait()
	var all []string
	for _, dir := range d.describe() {
		var described, found []string
		if dir.Error != kafka.NoError {
			all = append(all, "failed")
			continue
		}
		for _, r := range dir.Logs {
			described = append(described, r.Partition.String()+map[bool]string{true: " future"}[r.Future])
		}
		entries, err := os.ReadDir(dir.Path)
		d.check(err)
		for _, e := range entries {
			if name, rest, ok := strings.Cut(e.Name(), "."); e.IsDir() && ok {
				found = append(found, name+" "+rest[len(folderID)+1:])
			} else if e.IsDir() {
				found = append(found, name)
			}
		}
		if !slices.Equal(described, found) {
			d.t.Errorf("%s is described as %q, and holds %q", dir.Path, described, found)
		}
		all = append(all, strings.Join(described, ", "))
	}
	if got := strings.Join(strings.Fields(strings.Join(all, " | ")), " "); got != want {
		d.t.Fatalf("directories: %q, want %q", got, want)
	}
}

// restart kills broker 1, lets meanwhile work on its disks, and makes it the only leader.
func (d *disks) restart(epoch int32, meanwhile func()) {
	d.t.Helper()
	d.fault(d.t, brokers.FaultRequest{Broker: 1, Op: "kill"})
	synctest.Wait()
	if meanwhile != nil {
		meanwhile()
	}
	d.fault(d.t, brokers.FaultRequest{Broker: 1, Op: "restart"})
	d.lead(d.t, 1, epoch, 1)
}

// expectRecords compares what broker 1 has from its log start on with what was acknowledged.
func (d *disks) expectRecords(start int64) {
	d.t.Helper()
	log := d.state(d.t, 1).Log
	got := make(chan brokers.FetchResult, 1)
	var values []string
	for next, more := start, true; more; { // a segment at a time
		row := brokers.FetchRow{Partition: t0, Offset: next, MaxBytes: 1 << 20, LeaderEpoch: kafka.NoEpoch, LastFetchedEpoch: kafka.NoEpoch}
		d.host.Node(1).Fetch(&brokers.FetchRequest{Replica: brokers.Consumer, MaxBytes: 1 << 20, Rows: []brokers.FetchRow{row}}, func(r []brokers.FetchResult) { got <- r[0] })
		more = false
		for batch := range commitlog.Batches(slices.Concat((<-got).Records...)) {
			records, err := batch.Records()
			d.check(err)
			for _, r := range records {
				values = append(values, string(r.Value))
			}
			next, more = batch.LastOffset()+1, true
		}
	}
	if log.Start != start || !slices.Equal(values, d.values[start:]) {
		d.t.Fatalf("%d records from %d on, want the %d acknowledged from %d on", len(values), log.Start, len(d.values[start:]), start)
	}
}

func (d *disks) check(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func TestMoveWhileProducing(t *testing.T) {
	withDisks(t, func(d *disks) {
		d.halfway()
		d.expect("t-0 | t-0 future |")
		d.write(1, 5)
		d.lead(d.t, 1, 6, 1, 2, 3) // an epoch without records, which the batches do not tell
		before := d.state(d.t, 1).Log
		d.alter(t0, d.b, kafka.NoError)
		d.finish()
		d.expect("| t-0 |")
		d.expectRecords(0)
		epochs, err := os.ReadFile(filepath.Join(d.b, "t-0", "leader-epoch-checkpoint"))
		if d.check(err); string(epochs) != "0\n2\n5 0\n6 45\n" {
			d.t.Errorf("epochs on disk: %q", epochs)
		}
		for dir, want := range map[string]int64{d.a: 0, d.b: before.HighWatermark} {
			if marks, err := commitlog.ReadOffsets(filepath.Join(dir, commitlog.HighWatermarkFile)); err != nil || marks[t0] != want {
				d.t.Errorf("high watermarks in %s: %v, %v", dir, marks, err)
			}
		}
		d.write(1, 5)
		d.restart(7, nil)
		d.expectRecords(0)
	})
}

// 6800 bytes at 100 a second.
func TestMoveIsThrottled(t *testing.T) {
	withDisks(t, func(d *disks) {
		d.throttle(100)
		d.alter(t0, d.b, kafka.NoError)
		time.Sleep(45 * time.Second)
		d.expect("t-0 | t-0 future |")
		time.Sleep(35 * time.Second)
		d.expect("| t-0 |")
	})
}

func TestMoveRedirectedCanceledDeleted(t *testing.T) {
	withDisks(t, func(d *disks) {
		d.halfway()
		d.alter(t0, d.c, kafka.NoError)
		d.expect("t-0 | | t-0 future")
		d.alter(t0, d.a, kafka.NoError)
		d.expect("t-0 | |")
		d.expectRecords(0)
		d.halfway()
		_, err := d.host.Node(1).HandleControl(d.t.Context(), &control.StopReplicaRequest{Header: control.Header{ControllerID: 9, ControllerEpoch: 4, BrokerEpoch: kafka.NoBrokerEpoch},
			Partitions: []control.StopPartition{{TopicPartition: t0, LeaderEpoch: kafka.EpochDuringDelete, Delete: true}}})
		d.check(err)
		d.expect("| |")

		d.alter(t0, d.c, kafka.ReplicaNotAvailable)
		d.lead(d.t, 1, 6, 1)
		d.expect("| | t-0")
	})
}

func TestMoveRefusals(t *testing.T) {
	withDisks(t, func(d *disks) {
		d.alter(t0, d.b+"/", kafka.LogDirNotFound)
		d.alter(t0, "memory", kafka.LogDirNotFound)
		d.alter(kafka.TopicPartition{Topic: strings.Repeat("x", 213)}, d.b, kafka.ReplicaNotAvailable)
		d.alter(kafka.TopicPartition{Topic: strings.Repeat("x", 214)}, d.b, kafka.InvalidTopicException)
		d.check(os.Rename(d.b, d.b+"gone"))
		d.alter(t0, d.b, kafka.KafkaStorageError)
		d.alter(t0, d.c, kafka.KafkaStorageError) // while any directory is offline
		d.alter(t0, d.a, kafka.NoError)
		d.expect("t-0 | failed |")
	})
}

func TestMoveFollowsTheLogStart(t *testing.T) {
	for _, start := range []int64{3, 38, 40} { // within the copy, above it, at the end
		withDisks(t, func(d *disks) {
			d.halfway()
			done := make(chan struct{})
			d.host.Node(1).DeleteRecords(map[kafka.TopicPartition]int64{t0: start}, time.Second, func(map[kafka.TopicPartition]brokers.LowWatermark) { close(done) })
			<-done
			d.finish()
			d.expect("| t-0 |")
			d.restart(6, nil)
			d.write(1, 1)
			d.expectRecords(start)
		})
	}
}

// Broker 1 loses an election, and with it records that the copy has already. Others take their
// offsets before the throttle lets the move go on.
func TestMoveFollowsTruncation(t *testing.T) {
	withDisks(t, func(d *disks) {
		for id := kafka.BrokerID(2); id <= 3; id++ {
			d.fault(d.t, brokers.FaultRequest{Broker: id, Op: "kill"})
		}
		for range 40 {
			produce(d.t, d.host.Node(1), 1, time.Second, strings.Repeat("lost", 25))
		}
		d.throttle(10_000)
		d.alter(t0, d.b, kafka.NoError)
		time.Sleep(time.Millisecond)
		d.throttle(1)
		if lag := d.lag(); lag == 0 || lag >= 40 {
			d.t.Fatalf("lag %d: the copy must have some of the last 40 records", lag)
		}
		d.fault(d.t, brokers.FaultRequest{Broker: 2, Op: "restart"})
		d.lead(d.t, 2, 6, 2, 1)
		d.write(2, 45)
		d.finish()
		d.expect("| t-0 |")
		d.restart(7, nil)
		d.expectRecords(0)
	})
}

func TestMoveResumes(t *testing.T) {
	withDisks(t, func(d *disks) {
		d.halfway()
		before := d.lag()
		d.fault(d.t, brokers.FaultRequest{Broker: 1, Op: "bounce"})
		if lag := d.lag(); lag != before {
			d.t.Errorf("lag %d after a restart, %d before", lag, before)
		}
		d.lead(d.t, 1, 6, 1)
		d.finish()
		d.expect("| t-0 |")
		d.expectRecords(0)
	})
}

// What a crash at each point of a move leaves, also a real broker's.
func TestLeftoversOfAMove(t *testing.T) {
	const future, mark = "t-0." + folderID + "-future", "replaced-by-future"
	copyTo := func(d *disks, name string) string {
		to := filepath.Join(d.b, name)
		d.check(os.CopyFS(to, os.DirFS(filepath.Join(d.a, "t-0"))))
		return to
	}
	marked := func(d *disks) { d.check(os.WriteFile(filepath.Join(d.a, "t-0", mark), nil, 0o644)) }
	for name, leave := range map[string]func(d *disks){
		"an empty folder": func(d *disks) { d.check(os.Mkdir(filepath.Join(d.b, future), 0o755)) },
		"a torn copy":     func(d *disks) { d.check(os.Truncate(segmentOf(copyTo(d, future)), 500)) },
		"a copy of another log": func(d *disks) {
			log, err := commitlog.Open(filepath.Join(d.b, future), commitlog.Options{})
			d.check(err)
			_, err = log.Append(commitlog.Encode(commitlog.Record{Value: []byte("other")}), 5, time.Now())
			d.check(err)
			d.check(log.Close())
		},
		"an unreadable copy":  func(d *disks) { d.check(os.WriteFile(filepath.Join(copyTo(d, future), "x.log"), nil, 0o644)) },
		"before both renames": func(d *disks) { copyTo(d, future); marked(d) },
		"between the renames": func(d *disks) { copyTo(d, "t-0"); marked(d) },
		"after both renames": func(d *disks) {
			copyTo(d, "t-0")
			d.check(os.Rename(filepath.Join(d.a, "t-0"), filepath.Join(d.a, "t-0."+folderID+"-delete")))
		},
	} {
		t.Run(name, func(t *testing.T) {
			withDisks(t, func(d *disks) {
				d.restart(6, func() { leave(d) })
				d.finish()
				d.expect("| t-0 |")
				d.expectRecords(0)
			})
		})
	}
	t.Run("between the renames, and the target is offline", func(t *testing.T) {
		withDisks(t, func(d *disks) {
			bad := filepath.Join(d.b, commitlog.HighWatermarkFile)
			d.restart(6, func() { copyTo(d, "t-0"); marked(d); d.check(os.WriteFile(bad, []byte("rubbish\n"), 0o644)) })
			if r := produce(d.t, d.host.Node(1), 1, time.Second, "x"); r.Error == kafka.NoError {
				d.t.Fatal("a record was acknowledged in a folder that the next start removes")
			}
			d.restart(7, func() { d.check(os.Remove(bad)) })
			d.expect("| t-0 |")
			d.expectRecords(0)
		})
	})
}

func TestDirectoryFailsDuringAMove(t *testing.T) {
	for _, failing := range []string{"source", "target"} {
		t.Run(failing, func(t *testing.T) {
			withDisks(t, func(d *disks) {
				dir := map[string]string{"source": d.a, "target": d.b}[failing]
				d.halfway()
				d.check(os.Rename(dir, dir+"gone"))
				d.finish()
				if failing == "target" {
					d.expect("t-0 | failed |")
					d.write(1, 1)
				} else {
					d.expect("failed | t-0 future |")
					d.alter(t0, d.c, kafka.KafkaStorageError)
					if lag := d.lag(); lag != -1 || !d.state(d.t, 1).Offline {
						d.t.Errorf("lag %d, %+v", lag, d.state(d.t, 1))
					}
				}
				d.restart(6, func() { d.check(os.Rename(dir+"gone", dir)) })
				d.finish()
				d.expect("| t-0 |")
				d.expectRecords(0)
			})
		})
	}
}

// A copy could keep a record whose tombstone compaction has removed from the current log.
func TestCompactionWaitsForTheMove(t *testing.T) {
	withDisks(t, func(d *disks) {
		d.halfway()
		d.throttle(1)
		size := d.state(d.t, 1).Log.Size
		compacted := brokers.DefaultTopicConfig()
		compacted.Compact, compacted.SegmentBytes = true, 2000
		d.host.Node(1).Post(brokers.DefaultsChanged{Topic: compacted})
		time.Sleep(time.Minute)
		if now := d.state(d.t, 1).Log.Size; now != size {
			d.t.Errorf("%d bytes during the move, %d before", now, size)
		}
		d.finish()
		time.Sleep(time.Minute)
		d.expect("| t-0 |")
		if now := d.state(d.t, 1).Log.Size; now >= size {
			d.t.Errorf("%d bytes after the move, %d before", now, size)
		}
	})
}
