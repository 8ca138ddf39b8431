// Package configs derives all properties files of a migration to KRaft from the brokers'
// present ones. It needs no cluster.
//
// The controllers get what all brokers agree on: readiness.MovedSettings, the ZooKeeper
// client's settings, and the logins and stores of the inter-broker listener. Their own listener
// is a copy of one that the brokers have, so that it needs no new credentials. What the files
// do not settle is an error or a note, never a guess. Neither ever has a value, which may be secret.
package configs
