// Package reassign decides which replica reassignments are valid and when they are complete. It also places the
// replicas of new partitions. It is pure.
//
// From Kafka 2.4 (KIP-455) the topic znode lists adding and removing replicas; from 0.10 to 2.3 the target is
// stored only in /admin/reassign_partitions. [Policy] describes the differences. Both use the phases U, A and B of
// Kafka's onPartitionReassignment. During a move the target comes first in the replica list, so the preferred
// leader changes at the start.
package reassign
