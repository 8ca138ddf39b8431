// Package kafka runs the zkcontroller binary against Apache ZooKeeper and Apache Kafka's
// brokers, tools and clients. The tests use only the command line, and check what ZooKeeper and
// clients see. Run them with "make test-real".
package kafka
