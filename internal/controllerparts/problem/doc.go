// Package problem describes what the controller refuses, ignores or waits for, and reports it to the log and to the
// record of the event. Kafka's controller logs little of this, so a mistake in a znode goes unanswered there.
//
//	problem.go   a Problem, and its line in the log
//	reporter.go  the Reporter, which also follows the problems that last
//	damage.go    the znodes that the controller cannot use
//	denied.go    what an ACL has denied
//	remedies.go  the remedies that several problems share
package problem
