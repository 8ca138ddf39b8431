// Package protocol groups the formats of Kafka and ZooKeeper: their frames on sockets, and ZooKeeper's files.
// What a request means belongs in ports or zkserver.
package protocol
