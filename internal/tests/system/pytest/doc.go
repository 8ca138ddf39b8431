// Package pytest builds the wheel of wrappers/python, installs it as a user would, and runs pytest
// on the files in testdata and on the examples of docs/pytest.md. It also runs the example of
// docs/fixtures.md.
package pytest
