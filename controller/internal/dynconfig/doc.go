// Package dynconfig follows the dynamic settings, which say whether an election may choose a leader from outside the
// ISR.
//
//	dynconfig.go  the Watcher of /config/changes
//	elections.go  whether a topic's election may be unclean
//	unclean.go    the default of a dedicated controller, which the brokers' settings decide
package dynconfig
