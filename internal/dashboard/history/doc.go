// Package history turns the events of a timeline.Ring into the dashboard's past tense: the lines of the timeline,
// each one sentence of cause and effect, and the history of one partition (spec/dashboard.md §2).
//
// It only words what the events say. Reasons come from the controller or the leader, and those that were deduced
// from znodes stay marked as inferred.
package history
