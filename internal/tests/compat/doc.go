// Package compat tests that programs, scripts and data made for any release still work.
//
// Each release has a folder in testdata, and the tests check all of them:
//
//   - api.txt lists the exported names with their types, and the fields and methods of all types that these expose,
//     also of internal ones. It names no internal package or type, so those may be moved and renamed.
//   - The other text files list commands, flags, configuration keys, exit codes, JSON fields, routes and metrics.
//   - The zip files are data folders, snapshot.jsonl is a snapshot, and events.jsonl is an event log.
//
// When a test fails, restore what was changed; do not edit these files.
//
// # Exporting a name
//
// testdata/exported.txt lists the names that users can reach today, and a new one fails the tests. If users need it, run
//
//	go test ./internal/tests/compat -run NoNewExportedNames -update
//
// # Recording a release
//
//	mkdir /tmp/release && git archive COMMIT | tar -x -C /tmp/release
//	go test ./internal/tests/compat -record=COMMIT -tree=/tmp/release
//
// This creates the files that testdata/COMMIT lacks, and changes no others. With -run it adds a new
// kind of file to an earlier release.
//
// The tests take the program from TEST_BINARY. They build it if that is not set, or if -tree is given.
package compat
