package snapshot

import (
	"fmt"
	"os"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkfiles"
)

// Logs locates a cluster's history in ZooKeeper's files.
type Logs struct {
	Header
	Files zkfiles.ReadOptions // selects as many transactions as possible
}

// OpenLogs finds the cluster in a data directory, which is named as for Open.
func OpenLogs(name string) (Logs, error) {
	dirs, _ := splitName(name, "#")
	path, logDir := splitName(dirs, ",")
	if info, err := os.Stat(path); err == nil && !info.IsDir() {
		return Logs{}, fmt.Errorf("%s is not a directory; name the dataDir of zoo.cfg", path)
	}
	_, h, err := Open(name)
	return Logs{h, zkfiles.ReadOptions{Path: path, LogDir: logDir, Oldest: true}}, err
}
