// Package zkshell implements the zk command: it shows znodes with their meaning
// to Kafka, watches them, and checks and applies changes made by hand
// (docs/tools.md).
//
// Paths must come from CleanPath. Only Raw returns secrets, and all text for
// people has its control characters escaped.
//
// A version does not identify a node: one that is deleted and created again, as
// /controller is in every election, restarts at 0. Change.Apply therefore compares
// zxids as well.
package zkshell
