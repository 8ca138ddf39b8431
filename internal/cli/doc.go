// Package cli is the command line: flags, signals, prompts, output and exit codes. What a command
// does belongs in tools or node.
package cli
