// Package testenv starts servers for tests: ZooKeeper (embedded or Apache's), Apache Kafka's
// brokers, and a TCP proxy that can cut and stall connections. Each start is logged as "real:
// WHAT".
//
// Every server listens on 127.0.0.1 and stops with its test; on Linux it also dies with the
// test process. A test that lacks a prerequisite is skipped with the reason and the remedy, or
// fails if REQUIRE_REAL names that prerequisite.
//
// A port is chosen before its server binds it. StartZooKeeper retries if another process takes
// the port first, but Restart does not.
package testenv
