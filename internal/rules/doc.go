// Package rules groups Kafka's rules as code without I/O: elections, placement, transactions,
// quotas, configuration keys. Code that reads a clock, a file or ZooKeeper does not belong here.
package rules
