// Package testenv starts what tests need around them: ZooKeeper (embedded or Apache's), Apache
// Kafka's brokers, other child processes, and a TCP proxy that can cut and stall connections.
//
// A test uses a program other than Go only if REQUIRE_REAL names it; see Require. Without that
// the test is skipped, whatever is installed, so "go test ./..." does the same on every machine.
//
// Every server listens on 127.0.0.1, is logged as "real: WHAT" and stops with its test; on Linux
// it also dies with the test process.
package testenv
