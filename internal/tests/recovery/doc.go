// Package recovery tests "recover" on seeded histories of a cluster whose brokers are emulated, keep
// their logs on disk and run in virtual time.
//
// A history ends with the loss of ZooKeeper's data. Some go on with a wrong move of the operator
// (moves_test.go), and some are scanned in an old message format (disks_test.go). The brokers then start
// on the rebuilt data, with defaults that delete records. No acknowledged record may be missing, unless
// Build has refused and the operator has decided against its folder. Every folder that loses a record
// must have been offered for copying. Some histories also start on a backup, where only the records
// that Check has named may be missing.
//
// Histories also delete topics, keys and records, and abort transactions (deletions_test.go). None of that
// may come back, unless Build has asked or the manual names the limit (revival_test.go). Each history is
// built without a backup, with an older one and with a current one, and once more without half of its disks.
//
// HISTORIES=FIRST-LAST selects other seeds. With 500 ordinary histories or more, at most 5% of them
// may need a decision with each of these backups. About a third are ordinary, so a run of 2,000 or more must reach that number.
package recovery
