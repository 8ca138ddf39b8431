package logdirs

import (
	"bytes"
	"fmt"
	"path/filepath"

	"github.com/zkcontroller/zkcontroller/internal/base/durable"
	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const directoryIDKey = "directory.id"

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
	if text, ok := keys[directoryIDKey]; ok {
		return kafka.ParseTopicID(text)
	}
	id = newID()
	return id, durable.Replace(path, withDirectoryID(propfile.Text(data), id.String()), 0o644)
}

func withDirectoryID(text []byte, id string) []byte {
	return fmt.Appendf(bytes.TrimSpace(text), "\n%s=%s\n", directoryIDKey, id)
}
