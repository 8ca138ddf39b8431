package recovery

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/platform"
	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
)

// Output says where a rebuilt cluster goes. At least one of DataDir and Snapshot is set.
type Output struct {
	DataDir  string // a ZooKeeper data folder
	Chroot   string // of the cluster in DataDir; "" is the backup's, or else "/"
	Snapshot string // a file
}

// Check returns an error unless the output is new, and outside every log directory.
func (o Output) Check() error {
	if err := platform.CheckDataFolder("--data-dir", "give --save or --zookeeper instead"); err != nil && o.DataDir != "" {
		return err
	}
	if entries, err := os.ReadDir(o.DataDir); len(entries) > 0 {
		return errkind.Refused.Errorf("%s is not empty; name a new folder, and keep ZooKeeper's old one as it is", o.DataDir)
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return errkind.Usage.Errorf("--data-dir: %w; name a new folder", err)
	}
	if _, err := os.Lstat(o.Snapshot); err == nil {
		return errkind.Refused.Errorf("%s exists; name a new file", o.Snapshot)
	}
	if o.DataDir != "" && o.Snapshot != "" && realPath(o.DataDir) == realPath(o.Snapshot) {
		return errkind.Usage.Errorf("--data-dir and --save both name %s; give each a name of its own", o.DataDir)
	}
	for _, name := range []string{o.DataDir, o.Snapshot} {
		for dir := filepath.Dir(realPath(name)); name != "" && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
			if _, err := os.Stat(filepath.Join(dir, propfile.MetaFileName)); err == nil {
				return errkind.Refused.Errorf("%s would be in the log directory %s, where it can stop the broker; name another place", name, dir)
			}
		}
	}
	return nil
}

// realPath makes name absolute, and follows the links in the part of it that exists.
func realPath(name string) string {
	const separator = string(filepath.Separator)
	if wd, err := os.Getwd(); err == nil && !filepath.IsAbs(name) {
		name = wd + separator + name // Join would take "link/.." for "."
	}
	if real, err := filepath.EvalSymlinks(name); err == nil {
		return real
	}
	dir, last := filepath.Split(strings.TrimRight(name, separator))
	if dir == "" {
		return name
	}
	return filepath.Join(realPath(dir), last)
}

// Write stores r in all outputs or in none. It returns the chroot of the cluster in the data folder.
func (o Output) Write(ctx context.Context, r *Result, backup *Backup) (chroot string, err error) {
	if err := context.Cause(ctx); err != nil {
		return "", err
	}
	if backup != nil {
		chroot = backup.header.Chroot
	}
	chroot = cmp.Or(o.Chroot, chroot, "/")
	if o.Snapshot != "" {
		err = snapshot.Save(ctx, o.Snapshot, r.Tree, snapshot.Header{Taken: time.Now().UTC().Truncate(time.Second)})
	}
	if o.DataDir == "" || err != nil {
		return chroot, err
	}
	moved := zkmeta.NewTree()
	for z := range r.Tree.Below("/") {
		z.Path = path.Join(chroot, z.Path)
		moved.Put(z)
	}
	aclOf := func(full string) []zkmeta.ACL { return r.protection.at(chroot, full) }
	if err = snapshot.LoadWithACLs(o.DataDir, moved, aclOf); err != nil && o.Snapshot != "" {
		err = errors.Join(err, os.Remove(o.Snapshot))
	}
	return chroot, err
}
