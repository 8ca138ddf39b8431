// Package base groups the small parts that all other code may use: buffers, files, logging,
// slices, wording of counts and lists, and what differs between operating systems. They import
// nothing of this module outside this folder. A rule of Kafka or ZooKeeper does not belong here,
// beyond the formats of the files in propfile.
package base
