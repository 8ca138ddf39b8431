package metadatalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
)

// End makes Read go to the end of the log.
const End int64 = math.MaxInt64

// ErrBehind means that the log does not reach the requested offset.
var ErrBehind = errors.New("the metadata log is too short")

// MigrationState is Kafka's ZkMigrationState.
type MigrationState int8

// The migration states.
const (
	NoMigration   MigrationState = 0
	Migration     MigrationState = 1 // the tree has been copied
	PreMigration  MigrationState = 2 // waiting for brokers
	PostMigration MigrationState = 3 // finalized
)

// Log is the result of replaying a metadata log. Transactions that were aborted
// or have not ended are left out.
type Log struct {
	Image           *Image
	Offset          int64 // the last one read, or -1
	State           MigrationState
	MetadataVersion int16          // the feature level
	Records         map[string]int // by type, such as TOPIC_RECORD

	// Copied counts the records copied from ZooKeeper, by type. CopyOffset ends
	// their transaction; it is -1 if the segments do not have it.
	Copied     map[string]int
	CopyOffset int64

	// Unknown names the types and versions that Kafka 3.9 does not have. If
	// there are any, Image is incomplete.
	Unknown []string
}

// Read replays the log in dir, a __cluster_metadata-0 folder, up to and including
// offset upTo. It starts from a checkpoint if the segments do not begin at 0. An
// incomplete batch at the very end is ignored; other damage is an error.
func Read(ctx context.Context, dir string, upTo int64) (*Log, error) {
	segments, checkpoints, err := listFiles(dir)
	if err != nil {
		return nil, err
	}
	r := newReplay()
	if first := segments[0].offset; first > 0 {
		checkpoints = slices.DeleteFunc(checkpoints, func(c logFile) bool { return c.offset < first || c.offset-1 > upTo })
		if len(checkpoints) == 0 {
			return nil, fmt.Errorf("%s: the log begins at offset %d and no checkpoint fits", dir, first)
		}
		newest := checkpoints[len(checkpoints)-1]
		if err := r.readCheckpoint(ctx, newest); err != nil {
			return nil, fmt.Errorf("%s: %w", newest.path, err)
		}
	}
	for i, segment := range segments {
		last := i == len(segments)-1
		if r.Offset >= upTo || !last && segments[i+1].offset <= r.Offset+1 {
			continue
		}
		if err := r.readSegment(ctx, segment, upTo); err != nil && !(last && errors.Is(err, errTorn)) {
			return nil, fmt.Errorf("%s: %w", segment.path, err)
		}
	}
	if upTo != End && r.Offset < upTo {
		return nil, fmt.Errorf("%s: %w: it ends at offset %d, before %d", dir, ErrBehind, r.Offset, upTo)
	}
	return r.result(), nil
}

// logFile is a segment that begins at offset, or a checkpoint of all that precedes it.
type logFile struct {
	path   string
	offset int64
}

var logFileName = regexp.MustCompile(`^(\d{20})(\.log|-\d{10}\.checkpoint)$`)

// listFiles returns the files in the order of their offsets, with at least one segment.
func listFiles(dir string) (segments, checkpoints []logFile, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, nil, fmt.Errorf("read the metadata log: %w", err)
	}
	for _, e := range entries {
		m := logFileName.FindStringSubmatch(e.Name())
		if m == nil {
			continue
		}
		f := logFile{path: filepath.Join(dir, e.Name())}
		if f.offset, err = strconv.ParseInt(m[1], 10, 64); err != nil {
			return nil, nil, fmt.Errorf("%s: the offset in the name is too large", f.path)
		}
		if m[2] == ".log" {
			segments = append(segments, f)
		} else {
			checkpoints = append(checkpoints, f)
		}
	}
	if len(segments) == 0 {
		return nil, nil, fmt.Errorf("%s has no segment of a metadata log", dir)
	}
	return segments, checkpoints, nil
}

func (r *replay) readCheckpoint(ctx context.Context, f logFile) error {
	complete := false
	for batch, err := range batches(f.path) {
		if err := cmp.Or(ctx.Err(), err); err != nil {
			return err
		}
		if err := eachRecord(batch, r.add); err != nil {
			return err
		}
		complete = isFooter(batch)
	}
	if !complete {
		return errors.New("the checkpoint has no footer")
	}
	r.Offset = f.offset - 1
	return nil
}

func (r *replay) readSegment(ctx context.Context, f logFile, upTo int64) error {
	if f.offset > r.Offset+1 {
		return fmt.Errorf("offsets %d to %d are missing", r.Offset+1, f.offset-1)
	}
	next := f.offset
	for batch, err := range batches(f.path) {
		if err := cmp.Or(ctx.Err(), err); err != nil {
			return err
		}
		if batch.BaseOffset() != next { // the checksum does not cover it
			return fmt.Errorf("found offset %d in place of %d", batch.BaseOffset(), next)
		}
		next = batch.LastOffset() + 1
		if err := eachRecord(batch, func(record Record) error {
			if record.Offset <= r.Offset || record.Offset > upTo {
				return nil
			}
			return r.add(record)
		}); err != nil {
			return err
		}
		if r.Offset = max(r.Offset, min(batch.LastOffset(), upTo)); r.Offset == upTo {
			break
		}
	}
	return nil
}
