// Package tools groups what the operator's commands do, as libraries that the command line and the
// dashboard both call. Flags, prompts and exit codes belong in cli.
package tools
