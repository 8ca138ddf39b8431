// Package brokerhook lets this module's own packages post events that package brokers may not export, since its
// exported names are frozen. Package brokers fills in the variables when it is initialized.
package brokerhook

import "time"

// LagTime returns a brokers.Event that gives one hosted partition a replica.lag.time.max.ms of its own. The value
// ends with the replica, or with the broker's process.
var LagTime func(topic string, partition int32, lag time.Duration) any
