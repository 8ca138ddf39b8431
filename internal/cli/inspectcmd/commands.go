// Package inspectcmd has the commands that diagnose a cluster: doctor, rehearse, snapshot, timeline,
// kraft, dashboard and zk. Only zk can write to a running one.
package inspectcmd

import (
	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
)

// Commands returns the commands of this group.
func Commands() []*cobra.Command {
	return []*cobra.Command{doctorCommand(), rehearseCommand(), snapshotCommand(), kraftCommand(), timelineCommand(), dashboardCommand(), zkCommand(), findingsTopic()}
}

// findingsTopic returns the page "help findings", which has the names that --ignore takes.
func findingsTopic() *cobra.Command {
	return &cobra.Command{Use: "findings", Short: "The findings of doctor and kraft check", Long: doctor.Help() + "\n\n" + readiness.Help()}
}
