// Package manual checks the README and the pages under docs/ against the program.
//
// It runs the README, the tutorial and bad-night.md as printed, except that ports are free ones.
// The language of a code block says what is checked:
//
//   - sh: every command succeeds. A block with dev starts the page's cluster.
//   - console: each line after "$ " is a command, and the lines below it are its output.
//   - text: dev has printed each line.
//   - python: allowed only in the README, whose example package system/pytest runs.
//
// In output, "..." stands for any text. A test in package cli checks the commands and flags of all pages.
package manual
