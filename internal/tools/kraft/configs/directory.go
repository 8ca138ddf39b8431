package configs

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/durable"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Stage is the subdirectory with one version of the brokers' or the controllers' files.
type Stage string

// The stages. Present is a copy of the input, for a rollback.
const (
	Present              Stage = "0-brokers-zookeeper"
	ControllersMigrating Stage = "1-controllers-migrating"
	BrokersMigrating     Stage = "2-brokers-migrating"
	BrokersKRaft         Stage = "3-brokers-kraft"
	ControllersFinal     Stage = "4-controllers-final"
)

// Stages lists the stages in the order of their use.
var Stages = []Stage{Present, ControllersMigrating, BrokersMigrating, BrokersKRaft, ControllersFinal}

// Server returns "broker" or "controller".
func (s Stage) Server() string {
	if strings.Contains(string(s), "broker") {
		return "broker"
	}
	return "controller"
}

// Dir returns the stage's directory below root.
func (s Stage) Dir(root string) string { return filepath.Join(root, string(s)) }

func (s Stage) path(id kafka.BrokerID) string {
	return filepath.Join(string(s), fmt.Sprintf("%s-%d.properties", s.Server(), id))
}

// Write creates dir with all files, or nothing. An existing dir must be empty. Only the
// owner can read the files, because any of the operator's settings may be a secret.
func (r *Result) Write(dir string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	if info, err := os.Lstat(dir); err == nil {
		if entries, err := os.ReadDir(dir); err != nil || len(entries) > 0 || !info.IsDir() {
			return fmt.Errorf("%s exists, and nothing is ever overwritten; name a new or empty directory", dir)
		}
	}
	temp, err := os.MkdirTemp(filepath.Dir(dir), ".kraft-configs-")
	if err != nil {
		return fmt.Errorf("cannot create %s: %w; name a new directory in one that you may write to", dir, cmp.Or(errors.Unwrap(err), err))
	}
	defer os.RemoveAll(temp)
	for _, f := range r.Files {
		path := filepath.Join(temp, f.Path)
		if err := cmp.Or(os.MkdirAll(filepath.Dir(path), 0o700), durable.WriteFile(path, f.Data, 0o600)); err != nil {
			return err
		}
	}
	err = filepath.WalkDir(temp, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		return durable.SyncDir(path)
	})
	if err != nil {
		return err
	}
	if err := os.Remove(dir); err != nil && !errors.Is(err, fs.ErrNotExist) { // fails unless it is still empty
		return fmt.Errorf("%w; name a new directory", err)
	}
	return durable.Rename(temp, dir)
}

// Directory is what Write has written, perhaps edited since.
type Directory struct {
	Path  string
	Files map[Stage][]*readiness.File
}

// Read reads the files that a migration installs.
func Read(dir string) (*Directory, error) {
	d := &Directory{dir, map[Stage][]*readiness.File{}}
	for _, stage := range Stages[1:] {
		files, _, err := readiness.ReadFiles(stage.Dir(dir))
		if errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("%s has no %s; name the directory that kraft configs wrote", dir, stage)
		} else if err != nil {
			return nil, err
		}
		d.Files[stage] = files
	}
	return d, nil
}

// File returns the file of a server in a stage, or nil.
func (d *Directory) File(stage Stage, id kafka.BrokerID) *readiness.File {
	for _, f := range d.Files[stage] {
		if own, ok := f.ID(); ok && own == id {
			return f
		}
	}
	return nil
}

// FinalFault says why a controller's final file is not to be used, or returns "". A correction
// that was made only in its first file would be lost at the one restart that cannot be undone.
func (d *Directory) FinalFault(id kafka.BrokerID) string {
	first, final := d.File(ControllersMigrating, id), d.File(ControllersFinal, id)
	if first == nil || final == nil {
		return fmt.Sprintf("%s lacks a file of controller %d", d.Path, id)
	}
	if strings.EqualFold(get(final, keyMigration), "true") {
		return fmt.Sprintf("%s still has %s=true", final.Path, keyMigration)
	}
	for _, key := range slices.Concat(slices.Sorted(maps.Keys(first.Keys)), slices.Sorted(maps.Keys(final.Keys))) {
		if !needsZooKeeper(key) && get(first, key) != get(final, key) {
			return fmt.Sprintf("%s differs between %s and %s", key, first.Path, final.Path)
		}
	}
	return ""
}
