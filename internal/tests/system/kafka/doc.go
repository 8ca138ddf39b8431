// Package kafka runs the zkcontroller binary against Apache ZooKeeper and Apache Kafka's
// brokers, tools and clients. Tests that need Docker are in the module
// internal/tests/system/docker.
//
// The tests use only the command line, and check what ZooKeeper and clients see. Package real
// starts the servers and skips a test whose prerequisites are missing.
package kafka
