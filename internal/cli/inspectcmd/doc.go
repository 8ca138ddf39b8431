// Package inspectcmd has the commands that diagnose a cluster: doctor, rehearse, snapshot, timeline,
// kraft, dashboard and zk. Only zk can write to a running one.
package inspectcmd
