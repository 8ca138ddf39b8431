// Package admin groups the requests and znode changes that controller, brokers and tools share:
// topics, configurations, users and ACLs.
// What only the operator's commands need belongs in tools.
package admin
