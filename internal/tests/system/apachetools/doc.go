// Package apachetools compares "topics", "reassign" and "elect" with Apache's tools as a script
// sees them: by the exit code, by whether anything is printed on standard output, and by the
// effect. It uses the tools of Kafka 3.9.1, and those of 2.8.2 for --zookeeper.
//
// Without TEST_FULL, the tests use only emulated brokers, and a sample of the cases that need no
// 2.8.2. With -v, the comparison logs each case and counts those that are equal.
package apachetools
