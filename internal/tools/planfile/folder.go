package planfile

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The files that every folder has.
const (
	AllFile  = "all.json"
	BackFile = "back.json"
)

// Step is some moves and the moves that undo them.
type Step struct{ Moves, Back []zkpaths.Reassignment }

// Folder is a plan and, optionally, the same moves in batches.
type Folder struct {
	All     Step
	Batches []Step
}

func batchFile(i int, suffix string) string { return fmt.Sprintf("%03d.%s", i+1, suffix) }

// CheckEmpty returns an error unless dir is missing or an empty directory.
func CheckEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	switch {
	case len(entries) > 0:
		return fmt.Errorf("%s is not empty, and may have the rollback of another plan; choose a new directory", dir)
	case errors.Is(err, fs.ErrNotExist):
		return nil
	}
	return err
}

// Write stores f in a new or empty directory. AllFile comes last, so a folder that
// was not written completely cannot be executed.
func (f Folder) Write(dir string) error {
	err := cmp.Or(CheckEmpty(dir), os.MkdirAll(dir, 0o777))
	write := func(name string, moves []zkpaths.Reassignment) {
		if err == nil {
			text := strings.ReplaceAll(Of(moves).String(), `{"topic"`, "\n"+`{"topic"`)
			err = os.WriteFile(filepath.Join(dir, name), []byte(text+"\n"), 0o666)
		}
	}
	for i, batch := range f.Batches {
		write(batchFile(i, BackFile), batch.Back)
		write(batchFile(i, "json"), batch.Moves)
	}
	write(BackFile, f.All.Back)
	write(AllFile, f.All.Moves)
	return err
}

// ReadBatches returns the batches of a folder, or AllFile as the only one. It fails
// unless the batches add up to AllFile.
func ReadBatches(dir string) (batches [][]zkpaths.Reassignment, _ error) {
	all, err := readFile(filepath.Join(dir, AllFile))
	if err != nil {
		return nil, err
	}
	numbered, err := fs.Glob(os.DirFS(dir), "[0-9][0-9][0-9]*.json")
	if err != nil || len(numbered) == 0 {
		return append(batches, all), err
	}
	rest := map[kafka.TopicPartition][]kafka.BrokerID{}
	for _, m := range all {
		rest[m.Partition] = m.Replicas
	}
	for i := 0; len(rest) > 0 || slices.Contains(numbered, batchFile(i, "json")); i++ {
		name := filepath.Join(dir, batchFile(i, "json"))
		moves, err := readFile(name)
		if errors.Is(err, fs.ErrNotExist) {
			err = fmt.Errorf("%s is missing, and %s has more moves than the batches before it; generate the plan again", name, AllFile)
		}
		if err != nil {
			return nil, err
		}
		for _, m := range moves {
			if !slices.Equal(rest[m.Partition], m.Replicas) {
				return nil, fmt.Errorf("%s: %s differs from %s or is in an earlier batch; make the files agree", name, m.Partition, AllFile)
			}
			delete(rest, m.Partition)
		}
		batches = append(batches, moves)
	}
	return batches, nil
}

// readFile accepts an empty plan.
func readFile(name string) ([]zkpaths.Reassignment, error) {
	data, err := userfile.Read(name, userfile.Plan)
	if err != nil {
		return nil, err
	}
	moves, err := Parse(name, data)
	if isEmpty(err) {
		return nil, nil
	}
	return moves, err
}

// ReadBack returns the rollback of a folder, or nil if it has none that can be read.
func ReadBack(dir string) []zkpaths.Reassignment {
	back, _ := readFile(filepath.Join(dir, BackFile))
	return back
}
