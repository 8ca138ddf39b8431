// Package history turns the events of a timeline.Ring into what the dashboard shows about the past: the lines of the
// timeline, each one sentence of cause and effect, and the history of one partition (docs/dev.md).
//
// It words the effects; package timeline words the causes. Causes that were deduced from znodes stay marked as inferred.
package history
