// Package edits decides what becomes of a client's edit of a topic znode or of /admin/reassign_partitions.
//
// Kafka's controller reads each of them once, and ignores later edits. So does this one, with a warning, because new
// replicas would not have the records. There are three exceptions, in which no record is at risk:
//
//   - A partition that has never had a leader takes a corrected replica list.
//   - A plan from which nothing could be started is read again.
//   - A topic whose znode was removed by hand continues with its replicas when that znode is back.
package edits
