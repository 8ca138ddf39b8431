// Package servecmd has the commands that run servers or control emulated ones: run, broker, zookeeper
// and dev. It also has config, which shows how they read their keys.
package servecmd

import "github.com/spf13/cobra"

// Commands returns the commands of this group.
func Commands() []*cobra.Command {
	return []*cobra.Command{devCommand(), zookeeperCommand(), runCommand(), brokerCommand(), configCommand()}
}
