// Package feed serves a timeline.Ring on the admin port, and reads it from there (docs/tools.md).
// Events are decoded outside the ring's lock, so a slow client never delays the controller.
package feed
