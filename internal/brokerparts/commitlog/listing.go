package commitlog

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// listing is what a partition's folder holds, by the offsets in the names. The slices ascend.
type listing struct {
	bases, swaps, snapshots []int64
	indexes                 map[int64]indexFiles
}

// indexFiles tells which indexes a segment has.
type indexFiles struct{ offset, time, txn bool }

// list reads a partition's folder. It removes temporary files.
func list(dir string) (listing, error) {
	names, err := namesIn(dir)
	if err != nil {
		return listing{}, &StorageError{"list", dir, err}
	}
	slices.Sort(names) // and so by offset
	found := listing{indexes: map[int64]indexFiles{}}
	unfinished := int64(math.MaxInt64) // the first segment that was being written
	for _, name := range names {
		stem, swap := strings.CutSuffix(name, swapSuffix)
		kind := filepath.Ext(stem)
		offset, named := offsetInName(strings.TrimSuffix(stem, kind))
		switch {
		case kind == tmpSuffix, kind == cleanedSuffix, kind == deletedSuffix, swap && kind != ".log":
			if base, err := strconv.ParseInt(strings.TrimSuffix(name, ".log"+cleanedSuffix), 10, 64); err == nil {
				unfinished = min(unfinished, base)
			}
			if err := removeFile(filepath.Join(dir, name)); err != nil {
				return listing{}, err
			}
		case kind == ".log" && !named:
			return listing{}, &StorageError{"open", filepath.Join(dir, name), fmt.Errorf("not a valid segment name; move it out of the partition's folder")}
		case !named:
		case swap:
			found.swaps = append(found.swaps, offset)
		case kind == ".log":
			found.bases = append(found.bases, offset)
		case kind == snapshotSuffix:
			found.snapshots = append(found.snapshots, offset)
		case slices.Contains(companions, kind):
			has := found.indexes[offset]
			found.indexes[offset] = indexFiles{has.offset || kind == offsetIndexSuffix, has.time || kind == timeIndexSuffix, has.txn || kind == txnIndexSuffix}
		}
	}
	// These are parts of an interrupted segment split by Kafka; the original still exists.
	for n := len(found.swaps); n > 0 && found.swaps[n-1] > unfinished; n-- {
		if err := removeFile(filepath.Join(dir, segmentName(found.swaps[n-1])+swapSuffix)); err != nil {
			return listing{}, err
		}
		found.swaps = found.swaps[:n-1]
	}
	return found, nil
}

// namesIn returns the names in a folder, in no order.
func namesIn(dir string) ([]string, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return f.Readdirnames(0)
}

// offsetInName parses the 20 digits with which the name of a file begins.
func offsetInName(digits string) (offset int64, ok bool) {
	if len(digits) != 20 {
		return 0, false
	}
	n, err := strconv.ParseUint(digits, 10, 63)
	return int64(n), err == nil
}

// removeFile removes a file if it exists.
func removeFile(path string) error {
	if err := os.Remove(path); err != nil && !os.IsNotExist(err) {
		return &StorageError{"remove", path, err}
	}
	return nil
}
