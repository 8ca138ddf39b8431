// Package playback shows a cluster as it was at any event of a record (docs/tools.md),
// for the dashboard's slider.
//
// Open goes through the events once, as timeline.InOrder puts them, and keeps for each znode the contents that it had
// and from which event on. A moment is then a binary search in each node, so every seek costs the same. A Follower
// only feeds a timeline from growing files.
//
// What a record does not show is filled in only where it begins midway, and Notes then says so.
//
// The trap: a record has what controllers learned, not what ZooKeeper did. A broker dies when a controller notices,
// and events of different controllers overlap, so the later event may have read the older content.
package playback
