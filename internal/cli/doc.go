// Package cli is the command line: flags, signals, prompts, output and exit codes. What a command
// does belongs in tools or node.
//
// This package has the root command and the tests that run whole commands. The commands are in three
// groups, which do not import each other: servecmd (servers), admincmd (changes to a cluster) and
// inspectcmd (diagnosis). Package cmdutil has what they share.
package cli
