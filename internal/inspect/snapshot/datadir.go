package snapshot

import (
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkfiles"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// readDataDir reads ZooKeeper's own files. Taken is the time of the last change.
func readDataDir(path, logDir string) (*zkmeta.Tree, Header, error) {
	var warnings warningHook
	log := logging.Discard(logrus.WarnLevel)
	log.AddHook(&warnings)
	var newest int64
	from, err := zkserver.ReadTree(zkfiles.ReadOptions{Path: path, LogDir: logDir, Log: log}, func(_ *zkserver.Tree, txn *zkwire.Txn) error {
		newest = txn.Time
		return nil
	})
	if err != nil {
		return nil, Header{}, fmt.Errorf("read %s: %w", path, err)
	}
	if newest == 0 {
		from.Walk(func(n zkserver.Saved) { newest = max(newest, n.Stat.Mtime) })
	} else if info, err := os.Stat(path); err == nil && !info.IsDir() {
		warnings = append(warnings, path+": later transactions from the logs were applied; to read this file alone, copy it to an empty folder")
	}
	acls, open := map[string][]zkmeta.ACL{}, zkserver.OpenACL()
	from.Walk(func(n zkserver.Saved) {
		if len(n.ACL) > 0 && !slices.Equal(n.ACL, open) {
			acls[n.Path] = n.ACL
		}
	})
	zxid := Hex(from.Zxid())
	return FromServer(from), Header{Taken: time.UnixMilli(newest).UTC(), Zxid: [2]Hex{zxid, zxid}, Warnings: warnings, ACLs: acls}, nil
}

// warningHook collects the warnings of a logger.
type warningHook []string

func (*warningHook) Levels() []logrus.Level { return []logrus.Level{logrus.WarnLevel} }

func (w *warningHook) Fire(e *logrus.Entry) error {
	text := e.Message
	if path, ok := e.Data["path"]; ok {
		text = fmt.Sprintf("%s: %s", path, text)
	}
	*w = append(*w, text)
	return nil
}
