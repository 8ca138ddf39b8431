// Package commitlog implements the log of one partition. It corresponds to Kafka's UnifiedLog,
// LeaderEpochFileCache, ProducerStateManager and LogCleaner, and stores v2 record batches in their
// wire format.
//
// A Log is kept in memory (New) or in segment files that Kafka's tools can read (Open). The
// broker's event loop owns each Log and passes in the current time. Check and CheckReplicated
// validate batches beforehand, on any goroutine.
//
// Memory counts what in-memory logs hold. It removes nothing; while it is tight, retention works on
// chunks instead of whole segments.
//
// The state of producers and transactions is derived from the batches (replay.go). On disk, producer
// snapshots add what retention and compaction have removed; transaction indexes are written for Kafka
// and checked against the batches. Retention does not wait for open transactions.
//
// Invariants:
//   - LogStartOffset ≤ LastStableOffset ≤ HighWatermark ≤ LogEndOffset, and offsets increase from batch to batch.
//   - Bytes returned by Read never change, even after truncation; those of ReadLent last as long as the loan.
//   - A rejected call leaves the Log unchanged. After a failed disk write it must be reopened.
//
// Append modifies the batch headers in its argument, so the caller must not share those bytes.
package commitlog
