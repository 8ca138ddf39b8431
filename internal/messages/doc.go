// Package messages groups the plain data that packages pass to each other: the events in the controller's queue,
// and its requests to brokers. Their encoding belongs in protocol, and their delivery in ports.
package messages
