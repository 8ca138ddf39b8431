package commitlog

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Names of Kafka's offset checkpoint files. A log directory has one of each.
const (
	HighWatermarkFile  = "replication-offset-checkpoint"
	RecoveryPointFile  = "recovery-point-offset-checkpoint"
	LogStartOffsetFile = "log-start-offset-checkpoint"
)

// ReadOffsets reads an offset checkpoint file. It returns an empty map if the file does not exist,
// and a *StorageError if it is unreadable or malformed.
func ReadOffsets(path string) (map[kafka.TopicPartition]int64, error) {
	data, err := os.ReadFile(path)
	if os.IsNotExist(err) {
		return map[kafka.TopicPartition]int64{}, nil
	}
	if err != nil {
		return nil, &StorageError{"read", path, err}
	}
	bad := func(err error) error {
		return &StorageError{"read", path, fmt.Errorf("%w; remove it, and offsets begin at 0 until the next checkpoint", err)}
	}
	lines, err := parseCheckpoint(data, 3)
	if err != nil {
		return nil, bad(err)
	}
	out := make(map[kafka.TopicPartition]int64, len(lines))
	for _, f := range lines {
		p, err1 := strconv.ParseInt(f[1], 10, 32)
		o, err2 := strconv.ParseInt(f[2], 10, 64)
		if err1 != nil || err2 != nil || p < 0 || o < 0 {
			return nil, bad(fmt.Errorf("%q is not a topic, partition and offset", strings.Join(f, " ")))
		}
		out[kafka.TopicPartition{Topic: f[0], Partition: int32(p)}] = o
	}
	return out, nil
}

// WriteOffsets replaces an offset checkpoint file atomically and durably.
func WriteOffsets(path string, offsets map[kafka.TopicPartition]int64) error {
	tps := slices.SortedFunc(maps.Keys(offsets), kafka.TopicPartition.Compare)
	b := fmt.Appendf(nil, "0\n%d\n", len(tps))
	for _, tp := range tps {
		b = fmt.Appendf(b, "%s %d %d\n", tp.Topic, tp.Partition, offsets[tp])
	}
	return writeFile(path, b, true)
}

// parseCheckpoint parses a version, a line count, and that many lines with the given number of
// fields. An empty file is valid: Kafka creates checkpoints before it has entries for them.
func parseCheckpoint(data []byte, words int) ([][]string, error) {
	if len(data) == 0 {
		return nil, nil
	}
	lines := strings.Split(strings.TrimSuffix(string(bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n"))), "\n"), "\n")
	if lines[0] != "0" {
		return nil, fmt.Errorf("version %q is not 0", excerpt(lines[0]))
	}
	if len(lines) < 2 {
		return nil, fmt.Errorf("the number of lines is missing")
	}
	if n, err := strconv.Atoi(strings.TrimSpace(lines[1])); err != nil || n != len(lines)-2 {
		return nil, fmt.Errorf("%q lines are announced, there are %d", excerpt(lines[1]), len(lines)-2)
	}
	out := make([][]string, 0, len(lines)-2)
	for _, line := range lines[2:] {
		f := strings.Fields(line)
		if len(f) != words {
			return nil, fmt.Errorf("line %q does not have %d fields", excerpt(line), words)
		}
		out = append(out, f)
	}
	return slices.Clip(out), nil
}

// excerpt shortens a line for use in an error message.
func excerpt(line string) string { return line[:min(len(line), 40)] }

// closeWritten closes f after a write that returned err, syncing it first if asked.
// It returns the first error.
func closeWritten(f *os.File, err error, sync bool) error {
	if err == nil && sync {
		err = f.Sync()
	}
	return cmp.Or(err, f.Close())
}

// writeFile replaces a file atomically. With sync, the change also survives a power loss.
func writeFile(path string, data []byte, sync bool) error {
	tmp := path + tmpSuffix
	f, err := os.Create(tmp)
	if err != nil {
		return &StorageError{"create", tmp, err}
	}
	_, err = f.Write(data)
	if err := closeWritten(f, err, sync); err != nil {
		return &StorageError{"write", tmp, err}
	}
	if err := os.Rename(tmp, path); err != nil {
		return &StorageError{"replace", path, err}
	}
	if sync {
		return syncDir(filepath.Dir(path))
	}
	return nil
}
