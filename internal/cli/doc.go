// Package cli is the command line: flags, signals, prompts, output and exit codes. What a command
// does belongs in tools or node.
//
// This package has the root command and the tests that run whole commands. The commands are in three
// groups, which do not import each other: servecmd (servers), admincmd (changes to a cluster) and
// inspectcmd (diagnosis). Package cmdutil has what they share.
//
// # How to add a command
//
//  1. Put its work in a package below internal/tools, as a function that returns data. If it should
//     work with both --zookeeper and --bootstrap-server, write it against clusteradmin.Admin.
//  2. In a file of its group, write a function that returns a cobra.Command with Short, Args and Example.
//     The comment of package cmdutil says which flags open a cluster. In admincmd, topicsList is a
//     short example that reads, and electOne one that writes.
//  3. Add it to Commands in the group's commands.go and to purposes in root.go, or to its parent command.
//  4. Add a script to testdata/zookeeper, or to testdata/script if it needs no cluster. main_test.go
//     defines what scripts can use, such as $ZK, code and until. Run yours with
//     "go test ./internal/cli -run TestScripts/NAME". A command that only reads also
//     belongs in readingCommands (source_readonly_test.go), which proves that it never writes.
//  5. Describe it in docs/tools.md or the page of its subject.
//
// TestHelpPages fails if the help has no example, exceeds 80 columns or 60 lines, or shows a flag that
// is hidden or does not exist. Once released, the flags, JSON fields and exit codes that the user docs show must keep working.
package cli
