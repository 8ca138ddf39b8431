// Package dumptest checks the reader of the metadata log against the output of
// Kafka's DumpLogSegments, recorded or live.
package dumptest
