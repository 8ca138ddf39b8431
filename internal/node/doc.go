// Package node groups the code that runs processes: it wires controllers, brokers, sessions and
// ports together. Decisions belong in the controller, the brokers or rules.
package node
