// Package record notes what each event has read, written, decided and sent, and logs the changes of states and leaders.
// Package controller exports its rows.
//
//	record.go     a Record and its rows
//	recorder.go   the Recorder, which fills them during an event
//	decisions.go  the reasons for decisions, and the steps of reassignments
//	statelog.go   Kafka's StateChangeLogger
//	leaders.go    the log of who leads each partition
package record
