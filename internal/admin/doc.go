// Package admin groups the requests and znode changes that controller, brokers and tools share:
// topics, configurations, users, ACLs, and what tests do to clients' requests and learn from them.
// What only the operator's commands need belongs in tools.
package admin
