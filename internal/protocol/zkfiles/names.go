package zkfiles

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strconv"
	"strings"
)

// Only the owner may read the data, which include SCRAM keys and the digests of passwords.
const (
	folderMode = 0o700
	fileMode   = 0o600
)

const (
	logPrefix  = "log"
	snapPrefix = "snapshot"
	// tmpPrefix begins the names of unfinished files, which Apache ignores.
	tmpPrefix = "writing-"
)

func fileName(prefix string, zxid int64) string {
	return prefix + "." + strconv.FormatUint(uint64(zxid), 16)
}

// file is a log or a snapshot and the zxid in its name.
type file struct {
	path string
	zxid int64
}

// list returns the files of a kind sorted by zxid. A snapshot may be compressed.
func list(dir, prefix string) ([]file, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("list ZooKeeper's files: %w", err)
	}
	var out []file
	for _, e := range entries {
		parts := strings.Split(e.Name(), ".")
		if parts[0] != prefix || len(parts) < 2 || len(parts) > 3 || len(parts) == 3 && !compressed(prefix, parts[2]) {
			continue
		}
		zxid, err := strconv.ParseUint(parts[1], 16, 64)
		if err != nil || !e.Type().IsRegular() {
			continue
		}
		out = append(out, file{filepath.Join(dir, e.Name()), int64(zxid)})
	}
	slices.SortFunc(out, func(a, b file) int { return cmp.Or(cmp.Compare(a.zxid, b.zxid), cmp.Compare(a.path, b.path)) })
	return out, nil
}

// firstNeeded returns the index of the first log that may hold a transaction after zxid.
func firstNeeded(logs []file, zxid int64) int {
	later := sort.Search(len(logs), func(i int) bool { return logs[i].zxid > zxid+1 })
	return max(later-1, 0)
}

func compressed(prefix, suffix string) bool {
	return prefix == snapPrefix && (suffix == "gz" || suffix == "snappy")
}

// sweepTemporary removes snapshots that a killed process left unfinished.
func (s *Store) sweepTemporary() error {
	entries, err := os.ReadDir(s.snapDir)
	if err != nil {
		return fmt.Errorf("list ZooKeeper's files: %w", err)
	}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), tmpPrefix) {
			continue
		}
		if err := os.Remove(filepath.Join(s.snapDir, e.Name())); err != nil {
			return fmt.Errorf("remove an unfinished snapshot: %w", err)
		}
	}
	return nil
}
