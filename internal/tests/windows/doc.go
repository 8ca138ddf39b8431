// Package windows starts dev in the shells of Windows, and pastes the commands that it prints.
// TEST_BINARY names the program. The workflow Windows takes it from a release's archive.
package windows
