// Package servecmd has the commands that run servers or control emulated ones: run, broker, zookeeper,
// dev and fault. It also has config, which shows how they read their keys.
package servecmd

import "github.com/spf13/cobra"

// Commands returns the commands of this group.
func Commands() []*cobra.Command {
	return []*cobra.Command{devCommand(), faultCommand(), zookeeperCommand(), runCommand(), brokerCommand(), configCommand(), operationsTopic()}
}
