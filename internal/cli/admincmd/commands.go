// Package admincmd has the commands that administer a cluster through package clusteradmin: topics,
// reassign, elect, status and wait. It also has recover.
package admincmd

import "github.com/spf13/cobra"

// Commands returns the commands of this group.
func Commands() []*cobra.Command {
	return []*cobra.Command{topicsCommand(), reassignCommand(), electCommand(), recoverCommand(), statusCommand(), waitCommand()}
}
