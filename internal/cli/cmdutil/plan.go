package cmdutil

import (
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/internal/tools/rehearsal"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	PlanFlag       = "reassignment-json-file"
	TopicsFileFlag = "topics-to-move-json-file"
)

// parseInput parses the file that a flag names. A faulty file is a usage error.
func parseInput[T any](cmd *cobra.Command, flag string, parse func(string, []byte) (T, error)) (parsed T, _ error) {
	name, data, err := readInput(cmd, flag)
	if err != nil {
		return parsed, err
	}
	if parsed, err = parse(name, data); err != nil {
		return parsed, errkind.Usage.Wrap(err)
	}
	return parsed, nil
}

// PlanFolder returns the plan's directory, or "" if the plan is a file.
func PlanFolder(cmd *cobra.Command) string {
	name := FlagsOf(cmd).Text(PlanFlag)
	if info, err := os.Stat(name); name == "-" || err != nil || !info.IsDir() {
		return ""
	}
	return name
}

// ReadBatches returns the batches of a folder, or a file as the only batch.
func (t *Target) ReadBatches(cmd *cobra.Command) ([][]zkpaths.Reassignment, error) {
	dir := PlanFolder(cmd)
	if dir == "" {
		moves, err := t.ReadPlan(cmd)
		return [][]zkpaths.Reassignment{moves}, err
	}
	t.Back = planfile.ReadBack(dir)
	batches, err := planfile.ReadBatches(dir)
	if err != nil {
		return nil, UsageError("%s: %w", inputName(cmd, PlanFlag), err)
	}
	return batches, nil
}

// CheckPlanFile reads a plan, and adds its log directories and its faults to o.
func CheckPlanFile(cmd *cobra.Command, o *rehearsal.Options) ([]zkpaths.Reassignment, error) {
	return parseInput(cmd, PlanFlag, func(name string, data []byte) ([]zkpaths.Reassignment, error) {
		moves, dirs, faults := planfile.Check(name, data)
		o.LogDirs, o.Findings = dirs, append(o.Findings, faults...)
		return moves, nil
	})
}

// ReadTopicsToMove reads --topics-to-move-json-file, without repeats.
func ReadTopicsToMove(cmd *cobra.Command) ([]string, error) {
	names, err := parseInput(cmd, TopicsFileFlag, planfile.ParseTopics)
	return slicesx.Distinct(names), err
}

// ReadPlan reads a plan, makes t act on its log_dirs, and sets t.Back.
func (t *Target) ReadPlan(cmd *cobra.Command) ([]zkpaths.Reassignment, error) {
	return parseInput(cmd, PlanFlag, func(name string, data []byte) (moves []zkpaths.Reassignment, err error) {
		moves, t.DirPlan.Dirs, err = planfile.ParseWithDirs(name, data)
		if t.Back = planfile.ParseCurrent(data); t.Back == nil && filepath.Base(name) == planfile.AllFile {
			t.Back = planfile.ReadBack(filepath.Dir(name))
		}
		return moves, err
	})
}

// RehearsalSettings returns the brokers' settings that rehearsals and estimates assume.
func RehearsalSettings(c *config.Config) (rehearsal.Settings, error) {
	version, err := ProtocolVersion(c)
	s := rehearsal.Settings{Version: version, UncleanElection: c.UncleanElection, MinISR: c.MinInsyncReplicas, DeleteTopics: c.DeleteTopics,
		Origins: map[string]string{}}
	for _, key := range c.GivenKeys() {
		s.Origins[key] = c.Lookup(key).Origin
	}
	return s, err
}

// PlanUsage is the help text of PlanFlag.
const PlanUsage = "Kafka's reassignment `FILE`, or the output or folder of generate; - is standard input"
