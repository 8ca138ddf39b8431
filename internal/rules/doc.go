// Package rules groups Kafka's rules as code without I/O: placement, the steps of a reassignment,
// quotas, configuration keys. Code that reads a file, the network or ZooKeeper does not belong here.
// Only quota/throttling, which meters live connections, reads a clock.
package rules
