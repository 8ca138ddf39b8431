package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// checkLogDirs rejects a directory that is listed twice or whose meta.properties names another
// broker.
func checkLogDirs(dirs []string, id int32, log logrus.FieldLogger) error {
	seen := map[string]string{}
	return eachLogDir(dirs, log, func(dir string) error {
		same := filepath.Clean(dir)
		if path, err := filepath.EvalSymlinks(dir); err == nil {
			same = path
		}
		if first, ok := seen[same]; ok {
			return misconfigured(fmt.Errorf("log.dirs: %s and %s are one folder; name each once", first, dir))
		}
		seen[same] = dir
		path, m, ok, err := readMetaProperties(dir)
		if err == nil && ok {
			err = m.CheckBroker(path, id)
		}
		return refusedUnlessIO(err)
	})
}

// claimLogDirs rejects directories of another cluster and writes meta.properties where it is
// missing.
func claimLogDirs(dirs []string, id int32, cluster string, log logrus.FieldLogger) error {
	return eachLogDir(dirs, log, func(dir string) error {
		path, m, ok, err := readMetaProperties(dir)
		if err == nil && ok {
			err = m.CheckCluster(path, cluster)
		}
		if err != nil || ok {
			return refusedUnlessIO(err)
		}
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return fmt.Errorf("log.dirs: %w; give folders that can be made", err)
		}
		next := path + ".tmp"
		if err := os.WriteFile(next, propfile.Meta{BrokerID: &id, ClusterID: cluster}.Encode(), 0o644); err != nil {
			return fmt.Errorf("log.dirs: %w; give folders that can be written", err)
		}
		if err := os.Rename(next, path); err != nil {
			return fmt.Errorf("log.dirs: %w", err)
		}
		return nil
	})
}

// eachLogDir calls do for each directory. I/O errors are only logged, unless all directories fail.
func eachLogDir(dirs []string, log logrus.FieldLogger, do func(dir string) error) error {
	var failed []error
	for _, dir := range dirs {
		err := do(dir)
		if err == nil {
			continue
		}
		if !isIO(err) {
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

func isIO(err error) bool {
	_, path := errors.AsType[*fs.PathError](err)
	_, link := errors.AsType[*os.LinkError](err)
	return path || link
}

func refusedUnlessIO(err error) error {
	if err == nil || isIO(err) {
		return err
	}
	return &Error{Refused, err}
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

// ensureClusterID returns the id in /cluster/id, creating a random one if the znode is missing.
func ensureClusterID(ctx context.Context, z adminzk.Store) (string, error) {
	out, err := z.Write(ctx, zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.Create, Path: zkpaths.Cluster},
		{Op: zkpaths.Create, Path: zkpaths.ClusterID, Data: zkpaths.EncodeClusterID(RandomTopicID().String())}})
	if err != nil {
		return "", fmt.Errorf("create %s: %w", zkpaths.ClusterID, err)
	}
	if c := out[1].Code; c != zkpaths.OK && c != zkpaths.NodeExists {
		return "", fmt.Errorf("create: %w", out[1].Error(zkpaths.ClusterID))
	}
	n, ok, err := adminzk.Get(ctx, z, zkpaths.ClusterID)
	if err != nil {
		return "", err
	}
	if !ok {
		return "", fmt.Errorf("%s was deleted just now; start again", zkpaths.ClusterID)
	}
	return zkpaths.DecodeClusterID(n.Data)
}
