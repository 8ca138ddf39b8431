// Package memorycap runs a test in a process that cannot allocate more than a given amount.
package memorycap
