// Package base groups the small parts that all other code may use: buffers, files, wording of
// counts and lists. They import nothing else of this module. A rule of Kafka or ZooKeeper does
// not belong here.
package base
