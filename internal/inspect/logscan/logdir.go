package logscan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/filelock"
	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Options configures Read.
type Options struct {
	// Verify also checks every batch that the broker had not yet flushed. After a power failure the
	// broker may cut its log anywhere among those. Like Kafka, it trusts a directory that was shut down cleanly.
	Verify   bool
	Progress func(dir string, done, total int) // counts folders; may be nil
}

// ErrRunning is wrapped by the error for a directory that a broker has locked.
var ErrRunning = errors.New("a running broker has locked it")

// Read scans the log directories of one broker.
func Read(ctx context.Context, dirs []string, o Options) (*Scan, error) {
	s := &scanner{Options: o, found: map[kafka.TopicPartition]string{},
		Scan: Scan{Version: formatVersion, Revision: Revision, Taken: time.Now().UTC().Truncate(time.Second), MaxProducerID: commitlog.NoProducer, Replicas: []Replica{}, SetAside: []Folder{}}}
	s.Host, _ = os.Hostname() // it only labels commands
	for _, dir := range dirs {
		if err := s.identify(dir); err != nil {
			return nil, err
		}
		// Held to the end, so that the broker cannot start in the middle of the scan.
		lock, err := os.Open(filepath.Join(dir, ".lock"))
		if err == nil {
			defer filelock.Close(lock)
			err = filelock.TryShare(lock)
		}
		if errors.Is(err, filelock.ErrHeld) {
			return nil, fmt.Errorf("%s: %w; stop the broker, since its logs can still change", dir, ErrRunning)
		} else if err != nil && !errors.Is(err, fs.ErrNotExist) { // a clean shutdown removes the file
			return nil, fmt.Errorf("cannot tell whether a broker uses %s: %w", dir, err)
		}
	}
	for i, dir := range dirs {
		if err := s.readDir(ctx, dir, i); err != nil {
			return nil, err
		}
	}
	if len(s.pointsSaved) > 0 && !slices.Contains(s.pointsSaved, 0) {
		s.RecoveryPointsSaved = slices.Max(s.pointsSaved)
	}
	slices.SortFunc(s.Replicas, func(a, b Replica) int { return a.TopicPartition().Compare(b.TopicPartition()) })
	return &s.Scan, nil
}

type scanner struct {
	Scan
	Options
	found map[kafka.TopicPartition]string // the directory of each replica
	chunk []byte                          // a buffer

	verifying   bool    // Verify applies to the directory that is being read
	pointsSaved []int64 // for each directory; see recoveryPointsSaved
}

// identify reads meta.properties, and checks it against the directories before.
func (s *scanner) identify(dir string) error {
	real, err := filepath.Abs(dir)
	if err == nil {
		real, err = filepath.EvalSymlinks(real)
	}
	if err != nil {
		return fmt.Errorf("%w; name the folders of the broker's log.dirs, separated by spaces", err)
	}
	path := filepath.Join(dir, propfile.MetaFileName)
	data, err := userfile.Read(path, userfile.Settings)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return fmt.Errorf("%s has no meta.properties; name the folders of the broker's log.dirs. "+
			"If the file was deleted, write it again with the two lines version=0 and broker.id=ID", dir)
	} else if err != nil {
		return err
	}
	meta, err := propfile.ParseMeta(path, data)
	if err != nil {
		return err
	}
	if meta.BrokerID == nil {
		return fmt.Errorf("%s has no broker.id; add that line, with the id that this broker had", path)
	}
	switch id := kafka.BrokerID(*meta.BrokerID); {
	case slices.Contains(s.LogDirs, real):
		return fmt.Errorf("%s is named twice; name each log directory once", real)
	case len(s.LogDirs) > 0 && id != s.Broker:
		return fmt.Errorf("%s belongs to broker %d, but %s to broker %d; make one scan for each broker", s.LogDirs[0], s.Broker, dir, id)
	case s.ClusterID != "" && cmp.Or(meta.ClusterID, s.ClusterID) != s.ClusterID:
		return fmt.Errorf("%s belongs to cluster %s, but an earlier directory to cluster %s; name only this broker's log.dirs", dir, meta.ClusterID, s.ClusterID)
	default:
		s.Broker, s.ClusterID, s.LogDirs = id, cmp.Or(s.ClusterID, meta.ClusterID), append(s.LogDirs, real)
		return nil
	}
}

// cleanShutdownFile is Kafka's mark that it has flushed all logs of a directory.
const cleanShutdownFile = ".kafka_cleanshutdown"

// setAside matches the names that Kafka gives to folders that are no longer or not yet replicas.
var setAside = regexp.MustCompile(`^(.+)-\d+\.[^.]+-(delete|future|stray)$`)

func (s *scanner) readDir(ctx context.Context, dir string, nth int) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	flushed, err1 := commitlog.ReadOffsets(filepath.Join(dir, commitlog.RecoveryPointFile))
	starts, err2 := commitlog.ReadOffsets(filepath.Join(dir, commitlog.LogStartOffsetFile))
	cleaned, err3 := commitlog.ReadOffsets(filepath.Join(dir, cleanerFile))
	committed, err4 := commitlog.ReadOffsets(filepath.Join(dir, commitlog.HighWatermarkFile))
	// Kafka takes all offsets in a malformed checkpoint for 0, and so does the scan.
	if unreadable, ok := errors.AsType[*fs.PathError](errors.Join(err1, err2, err3, err4)); ok {
		return unreadable
	}
	listed := modified(filepath.Join(dir, commitlog.HighWatermarkFile))
	s.LastActive = max(s.LastActive, listed)
	clean := slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == cleanShutdownFile })
	s.verifying = s.Verify && !clean
	for i, e := range entries {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		if s.Progress != nil {
			s.Progress(dir, i, len(entries))
		}
		path := filepath.Join(dir, e.Name())
		if info, err := os.Stat(path); err != nil { // it follows a link to another disk
			return err
		} else if !info.IsDir() {
			s.checkLogDirFile(path, info)
			continue
		}
		if m := setAside.FindStringSubmatch(e.Name()); m != nil {
			s.SetAside = append(s.SetAside, Folder{Name: e.Name(), Kind: m[2], Topic: m[1], LogDir: nth, HasRecords: hasRecords(path)})
			continue
		}
		tp, err := kafka.ParseTopicPartition(e.Name())
		if err != nil || tp.String() != e.Name() || kafka.ValidTopicName(tp.Topic) != "" {
			s.SetAside = append(s.SetAside, Folder{Name: e.Name(), Kind: Foreign, LogDir: nth, HasRecords: hasRecords(path)})
			continue
		}
		if first, ok := s.found[tp]; ok {
			return fmt.Errorf("%s and %s both have a folder %s, with which no broker starts; move the outdated one out of the log directories", first, dir, tp)
		}
		s.found[tp] = dir
		r := Replica{Topic: tp.Topic, Partition: tp.Partition, Start: starts[tp], LastEpoch: -1, Compacted: cleaned[tp] > 0, Cleaned: cleaned[tp], LogDir: nth}
		_, hasStart := starts[tp]
		if err := s.readLog(path, &r, checkpoints{flushed[tp], hasStart}); err != nil {
			return err
		}
		mark, hasMark := committed[tp]
		r.HighWatermark = max(min(mark, r.End), 0)
		r.Unlisted = !hasMark && err4 == nil && r.Modified > 0 && listed > r.Modified+checkpointDelay.Milliseconds()
		s.Replicas = append(s.Replicas, r)
	}
	s.pointsSaved = append(s.pointsSaved, s.recoveryPointsSaved(dir, nth, flushed))
	return nil
}

// recoveryPointsSaved returns the time of that checkpoint, or 0 if a replica may have left the directory since.
// Kafka 2.4 does not save it when it removes a directory's last replica.
func (s *scanner) recoveryPointsSaved(dir string, nth int, listed map[kafka.TopicPartition]int64) int64 {
	if len(s.Replicas) == 0 || s.Replicas[len(s.Replicas)-1].LogDir != nth {
		return 0
	}
	for tp := range listed {
		if s.found[tp] != dir {
			return 0
		}
	}
	return modified(filepath.Join(dir, commitlog.RecoveryPointFile))
}

// checkpointDelay allows for a log that began while the broker was writing a checkpoint.
const checkpointDelay = time.Second

// modified returns a file's time in milliseconds, or 0 if there is none.
func modified(path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return info.ModTime().UnixMilli()
}
