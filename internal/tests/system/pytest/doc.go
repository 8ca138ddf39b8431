// Package pytest builds the wheel of wrappers/python, installs it as a user would, and runs pytest
// on the files in testdata and on the examples of docs/testing.md. It also runs that guide's example
// for Node.js.
package pytest
