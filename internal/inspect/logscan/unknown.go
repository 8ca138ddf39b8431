package logscan

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const cleanerFile = "cleaner-offset-checkpoint"

// MetadataTopic is the log that a broker keeps during a migration to KRaft. It has files of its own.
const MetadataTopic = "__cluster_metadata"

var (
	// replicaFile matches what Kafka writes into a replica's folder, and what file managers leave there.
	replicaFile = regexp.MustCompile(`^(\d+\.(log|index|timeindex|txnindex|snapshot)(\.(deleted|cleaned|swap|tmp))*|` +
		`(leader-epoch-checkpoint|partition\.metadata|remote_log_snapshot)(\.tmp)?|\.DS_Store|\._.*|Thumbs\.db)$`)
	checkpointFile = regexp.MustCompile(`^(\._.*|((cleaner|log-start|recovery-point|replication)-offset-checkpoint|bootstrap\.checkpoint)(\.tmp)?)$`)
	segmentFile    = regexp.MustCompile(`^\d{20}\.log`)
	leadingOffset  = regexp.MustCompile(`^\d+`)
)

// checkReplicaFile notes a file in a replica's folder that Kafka does not write, unless it is empty.
func (s *scanner) checkReplicaFile(topic, path string) {
	if info, err := os.Stat(path); topic != MetadataTopic && (err != nil || info.Size() > 0 || info.IsDir()) {
		s.noteUnknown(path)
	}
}

// checkLogDirFile notes a file beside the replicas if it is a segment or an unknown checkpoint.
// People keep other files there too.
func (s *scanner) checkLogDirFile(path string, info fs.FileInfo) {
	name := info.Name()
	if info.Size() > 0 && (segmentFile.MatchString(name) || strings.Contains(name, "checkpoint") && !checkpointFile.MatchString(name)) {
		s.noteUnknown(path)
	}
}

func (s *scanner) noteUnknown(path string) {
	const mostKinds = 100
	name := leadingOffset.ReplaceAllLiteralString(filepath.Base(path), "*")
	if len(s.Unknown) >= mostKinds && !slices.ContainsFunc(s.Unknown, func(u Unknown) bool { return u.Name == name }) {
		name = "*"
	}
	if i := slices.IndexFunc(s.Unknown, func(u Unknown) bool { return u.Name == name }); i >= 0 {
		s.Unknown[i].Count++
	} else {
		s.Unknown = append(s.Unknown, Unknown{name, path, 1})
	}
}

// hasRecords searches a folder for a segment that is not empty. What it cannot read could be one,
// except in lost+found, which every file system has and only root may read.
func hasRecords(dir string) (found bool) {
	_ = fs.WalkDir(os.DirFS(dir), ".", func(_ string, e fs.DirEntry, err error) error { // the function returns no error
		if err != nil {
			found = filepath.Base(dir) != "lost+found"
		} else if segmentFile.MatchString(e.Name()) {
			info, err := e.Info()
			found = err != nil || info.Size() > 0
		}
		if found {
			return fs.SkipAll
		}
		return nil
	})
	return found
}
