// Package recovery follows docs/recovery.md with Kafka's brokers and Apache ZooKeeper: a cluster
// loses ZooKeeper's data several times in a row, and must come back with every acknowledged record.
// With TEST_RECOVERY=full, the brokers also start in four more orders. Other tests stage old folders and
// lost disks, and count what comes back with a backup and without one.
package recovery
