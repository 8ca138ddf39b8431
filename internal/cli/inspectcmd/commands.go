// Package inspectcmd has the commands that diagnose a cluster: doctor, rehearse, snapshot, timeline,
// kraft, dashboard and zk. Only zk can write to a running one.
package inspectcmd

import "github.com/spf13/cobra"

// Commands returns the commands of this group.
func Commands() []*cobra.Command {
	return []*cobra.Command{doctorCommand(), rehearseCommand(), snapshotCommand(), kraftCommand(), timelineCommand(), dashboardCommand(), zkCommand()}
}
