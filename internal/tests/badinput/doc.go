// Package badinput tests that the controller tolerates malformed znodes (DESIGN.md#damaged-znodes). It contains only
// tests, which write selected and random payloads into a simulated cluster (package sim) before and
// while a controller runs.
//
// They check that undamaged topics keep leaders through broker failures and failovers, that nothing
// panics or loops, that each problem is logged a bounded number of times, that unreadable znodes
// stay unchanged, and that service resumes and alerts end after a repair. An unusual but valid
// payload is not damage: the controller may act on it and rewrite it.
package badinput
