// Package adminzk implements the ZooKeeper operations that brokers, the controller
// and the tools share (Kafka's AdminZkClient): changing and announcing configurations,
// creating topics, taking producer ids, and common reads. Only the controller
// creates topics in transactions of its own (DESIGN.md#new-topics).
//
// While a cluster migrates to KRaft, no controller reads requests from ZooKeeper,
// and writing one can stop the migration. Tools, and brokers that create topics,
// therefore write through a Guard. It makes each write conditional on the version of
// /controller_epoch, which every election raises. The version of /controller would
// not do: an election deletes and recreates that znode, so it is always 0.
package adminzk
