// Package kafka defines the types that all other packages share, under Kafka's names: broker
// ids, topic partitions, replica assignments, leadership, error codes and protocol versions.
//
// It imports no other package of this module and holds no state. A nil and an empty replica
// list are equivalent here; codecs that must distinguish them do so in their own packages.
package kafka
