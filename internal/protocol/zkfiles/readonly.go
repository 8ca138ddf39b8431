package zkfiles

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
)

// ReadOptions says what Read reads.
type ReadOptions struct {
	Path   string // a dataDir, its version-2 folder, or one snapshot in it; required
	LogDir string // a dataLogDir or its version-2 folder; "": where the snapshots are
	// Oldest starts at the oldest snapshot that the logs continue instead of
	// the newest, so that as many transactions as possible are passed on.
	Oldest bool
	Log    logrus.FieldLogger // nil: silent
}

// Read is like Store.Recover, but it locks, creates and changes nothing, so the
// files may belong to a running server. It ignores a torn tail of the last log.
func Read(o ReadOptions, to Recovery) (lastZxid int64, err error) {
	snaps, logs, err := o.files()
	if err != nil {
		return 0, err
	}
	log := logging.OrDiscard(o.Log)
	if len(logs) == 0 {
		log.WithField("path", o.Path).Warn("there is no transaction log, so any changes after the snapshot are missing")
	} else if o.Oldest {
		snaps = upToOldestContinued(snaps, logs[0].zxid)
	}
	r := &recovery{s: &Store{log: log}, to: to, readOnly: true}
	return r.run(snaps, logs)
}

func (o ReadOptions) files() (snaps, logs []file, err error) {
	info, err := os.Stat(o.Path)
	if err != nil {
		return nil, nil, err
	}
	dir := filepath.Dir(o.Path)
	if info.IsDir() {
		dir = innerFolder(o.Path)
	}
	if snaps, err = list(dir, snapPrefix); err != nil {
		return nil, nil, err
	}
	if !info.IsDir() {
		snaps = slices.DeleteFunc(snaps, func(f file) bool { return filepath.Base(f.path) != info.Name() })
		if len(snaps) == 0 {
			return nil, nil, fmt.Errorf("%s is not a regular file named snapshot.ZXID; use the name that ZooKeeper gave it", o.Path)
		}
	}
	if logs, err = list(innerFolder(cmp.Or(o.LogDir, dir)), logPrefix); err != nil {
		return nil, nil, err
	}
	if len(snaps)+len(logs) == 0 {
		return nil, nil, fmt.Errorf("%s has no ZooKeeper snapshot or log; name the dataDir of zoo.cfg", o.Path)
	}
	return snaps, logs, nil
}

// innerFolder returns the version-2 folder in dir, or dir if it has none.
func innerFolder(dir string) string {
	inner := filepath.Join(dir, versionFolder)
	if _, err := os.Stat(inner); err == nil {
		return inner
	}
	return dir
}

// upToOldestContinued drops the snapshots after the first one that is followed
// without a gap by logs that begin at firstLogged.
func upToOldestContinued(snaps []file, firstLogged int64) []file {
	for i, f := range snaps {
		beginsEpoch := uint32(firstLogged) <= 1 && (i+1 == len(snaps) || snaps[i+1].zxid >= firstLogged)
		if f.zxid+1 >= firstLogged || beginsEpoch {
			return snaps[:i+1]
		}
	}
	return snaps
}

// grew reports whether an intact entry has appeared where the log seemed to end.
func (r *logReader) grew() bool {
	again := *r
	again.br.Reset(io.NewSectionReader(r.f, r.off, r.size-r.off))
	_, err := again.next()
	return err == nil
}
