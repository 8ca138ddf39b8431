package logdirs

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"

	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// EnsureDirectoryID returns the directory.id of a claimed directory, and stores one from newID if
// it is missing. It has the form of a topic id.
func EnsureDirectoryID(dir string, newID func() kafka.TopicID) (kafka.TopicID, error) {
	path := filepath.Join(dir, propfile.MetaFileName)
	id, err := ensureDirectoryID(path, newID)
	if err != nil {
		return id, fmt.Errorf("%s: directory.id: %w; repair the file; taking its folder out of log.dirs would drop the replicas in it", path, err)
	}
	return id, nil
}

func ensureDirectoryID(path string, newID func() kafka.TopicID) (id kafka.TopicID, err error) {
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
	id = newID()
	if err := os.WriteFile(path+".tmp", fmt.Appendf(bytes.TrimSpace(propfile.Text(data)), "\ndirectory.id=%s\n", id), 0o644); err != nil {
		return id, err
	}
	return id, os.Rename(path+".tmp", path)
}
