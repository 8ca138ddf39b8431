// Package admincmd has the commands that administer a cluster through package clusteradmin: topics,
// reassign, elect and status. It also has cases, which replays incidents.
package admincmd
