// Package samereply checks that all nodes listed in Metadata give the same response to requests that
// a client may send to any of them. Clients pick a node at random, so a difference shows up as an
// intermittent client failure.
//
// Node-specific data (logs, version, own configuration) and error messages are not compared.
package samereply
