package cli

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	planFlag       = "reassignment-json-file"
	topicsFileFlag = "topics-to-move-json-file"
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

// planFolder returns the plan's directory, or "" if the plan is a file.
func planFolder(cmd *cobra.Command) string {
	name := flagsOf(cmd).text(planFlag)
	if info, err := os.Stat(name); name == "-" || err != nil || !info.IsDir() {
		return ""
	}
	return name
}

// readBatches returns the batches of a folder, or a file as the only batch.
func (t *target) readBatches(cmd *cobra.Command) ([][]zkpaths.Reassignment, error) {
	dir := planFolder(cmd)
	if dir == "" {
		moves, err := t.readPlan(cmd)
		return [][]zkpaths.Reassignment{moves}, err
	}
	batches, err := planfile.ReadBatches(dir)
	if err != nil {
		return nil, usageError("--%s: %w", planFlag, err)
	}
	return batches, nil
}

// checkPlanFile reads a plan, and adds its faults to findings.
func checkPlanFile(cmd *cobra.Command, findings *[]report.Finding) ([]zkpaths.Reassignment, error) {
	return parseInput(cmd, planFlag, func(name string, data []byte) ([]zkpaths.Reassignment, error) {
		moves, faults := planfile.Check(name, data)
		*findings = append(*findings, faults...)
		return moves, nil
	})
}

func readTopicsToMove(cmd *cobra.Command) ([]string, error) {
	names, err := parseInput(cmd, topicsFileFlag, planfile.ParseTopics)
	return distinct(names), err
}

func readElectionFile(cmd *cobra.Command) ([]kafka.TopicPartition, error) {
	return parseInput(cmd, "path-to-json-file", planfile.ParseElection)
}
