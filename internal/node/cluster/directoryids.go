package cluster

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// directoryIDs returns the ids under which a broker registers its log directories with KRaft.
// They must survive a restart: the controller elects no replica in a directory that is gone.
func directoryIDs(p BrokerOptions) ([][16]byte, error) {
	if !p.LikeReal || len(p.LogDirs) == 0 {
		sum := sha256.Sum256(fmt.Appendf(nil, "broker %d", p.Broker.ID))
		return [][16]byte{[16]byte(sum[:16])}, nil
	}
	var ids [][16]byte
	for _, dir := range p.LogDirs {
		path := filepath.Join(dir, propfile.MetaFileName)
		id, err := ensureDirectoryID(path)
		if err != nil {
			return nil, fmt.Errorf("%s: directory.id: %w; repair the file; taking its folder out of log.dirs would drop the replicas in it", path, err)
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// ensureDirectoryID returns the directory.id in a meta.properties, and adds one if it is missing.
// It has the form of a topic id.
func ensureDirectoryID(path string) (id kafka.TopicID, err error) {
	data, err := userfile.Read(path, userfile.Settings)
	if err != nil {
		return id, err
	}
	keys, err := propfile.Parse(data)
	if err != nil {
		return id, err
	}
	if text, ok := keys["directory.id"]; ok {
		return kafka.ParseTopicID(text)
	}
	id = RandomTopicID()
	if err := os.WriteFile(path+".tmp", fmt.Appendf(bytes.TrimSpace(propfile.Text(data)), "\ndirectory.id=%s\n", id), 0o644); err != nil {
		return id, err
	}
	return id, os.Rename(path+".tmp", path)
}
