// Package overview derives the dashboard's present tense from a decoded tree: the line of health, the brokers'
// and topics' figures, and the rows and cells of the partition map (docs/dev.md).
//
// A [Summary] takes one pass over all partitions and is valid for as long as its cluster does not change. Everything
// else costs only what is shown. Results share nothing with the cluster but lists of ids, which never change.
//
// Nothing is concluded from a znode that could not be read: without /brokers/ids, no broker counts as down.
package overview
