// Package logdirs keeps a broker out of log directories that are not its own. As Kafka does, it
// checks and writes meta.properties in each of log.dirs, and locks them against other processes.
package logdirs

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/durable"
	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
)

// ErrDuplicate means that two entries of log.dirs lead to the same directory.
var ErrDuplicate = errors.New("one folder")

// Check rejects a directory that is listed twice or whose meta.properties names another
// broker.
func Check(dirs []string, id int32, log logrus.FieldLogger) error {
	seen := map[string]string{}
	return eachLogDir(dirs, log, func(dir string) error {
		same := filepath.Clean(dir)
		if path, err := filepath.EvalSymlinks(dir); err == nil {
			same = path
		}
		if first, ok := seen[same]; ok {
			return fmt.Errorf("log.dirs: %s and %s are %w; name each once", first, dir, ErrDuplicate)
		}
		seen[same] = dir
		path, m, ok, err := readMetaProperties(dir)
		if err == nil && ok {
			err = m.CheckBroker(path, id)
		}
		return err
	})
}

// Claim rejects directories of another cluster and writes meta.properties where it is
// missing or lacks an id.
func Claim(dirs []string, id int32, cluster string, log logrus.FieldLogger) error {
	return eachLogDir(dirs, log, func(dir string) error {
		path, m, ok, err := readMetaProperties(dir)
		if err == nil && ok {
			err = m.CheckCluster(path, cluster)
		}
		if err != nil || m.BrokerID != nil && (m.ClusterID != "" || cluster == "") {
			return err
		}
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return fmt.Errorf("log.dirs: %w; give folders that can be made", err)
		}
		if err := writeIDs(path, propfile.Meta{BrokerID: &id, ClusterID: cmp.Or(m.ClusterID, cluster)}); err != nil {
			return fmt.Errorf("log.dirs: %w; give folders that can be written", err)
		}
		return nil
	})
}

// writeIDs writes meta.properties, and keeps the directory.id that it may have.
func writeIDs(path string, m propfile.Meta) error {
	old, err := userfile.Read(path, userfile.Settings)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	keys, err := propfile.Parse(old)
	if err != nil {
		return err
	}
	data := m.Encode()
	if id, ok := keys[directoryIDKey]; ok {
		data = withDirectoryID(data, id)
	}
	return durable.Replace(path, data, 0o644)
}

// ClusterID returns the cluster id that a directory names, or "".
func ClusterID(dir string) (string, error) {
	_, m, _, err := readMetaProperties(dir)
	return m.ClusterID, err
}

// BrokerID returns the first broker id that the directories name, or nil. It fails only if it finds
// none and a directory cannot be read, because the id may be in there.
func BrokerID(dirs []string) (id *int32, unreadable error) {
	for _, dir := range dirs {
		_, m, _, err := readMetaProperties(dir)
		if err != nil {
			unreadable = err
		} else if m.BrokerID != nil {
			return m.BrokerID, nil
		}
	}
	return nil, unreadable
}

// eachLogDir calls do for each directory. I/O errors are only logged, unless all directories fail.
func eachLogDir(dirs []string, log logrus.FieldLogger, do func(dir string) error) error {
	var failed []error
	for _, dir := range dirs {
		err := do(dir)
		if err == nil {
			continue
		}
		if !IsIO(err) {
			return err
		}
		failed = append(failed, err)
	}
	if len(failed) > 0 && len(failed) == len(dirs) {
		return errors.Join(failed...)
	}
	for _, err := range failed {
		log.WithError(err).Error("log directory cannot be used; going on with the others")
	}
	return nil
}

// IsIO reports whether err comes from the file system, and not from what a directory contains.
func IsIO(err error) bool {
	_, path := errors.AsType[*fs.PathError](err)
	_, link := errors.AsType[*os.LinkError](err)
	return path || link
}

func readMetaProperties(dir string) (path string, m propfile.Meta, ok bool, err error) {
	path = filepath.Join(dir, propfile.MetaFileName)
	data, err := userfile.Read(path, userfile.Settings)
	if errors.Is(err, os.ErrNotExist) {
		return path, m, false, nil
	}
	if err != nil {
		return path, m, false, fmt.Errorf("log.dirs: %w; give folders that can be read", err)
	}
	m, err = propfile.ParseMeta(path, data)
	return path, m, err == nil, err
}
