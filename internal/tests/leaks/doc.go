// Package leaks finds goroutines that tests leave behind. It waits longer than goleak,
// which gives a goroutine that is ending less than half a second.
package leaks
