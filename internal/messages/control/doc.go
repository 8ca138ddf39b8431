// Package control defines the requests that a controller sends to brokers (LeaderAndIsr, UpdateMetadata and
// StopReplica) and the Batch that collects them (Kafka: ControllerBrokerRequestBatch). Package dispatch delivers
// them.
//
// This package is the program's own plumbing, and may change: to run a controller with
// brokers, use package zktest.
//
// A flush yields at most one request of each kind per broker, in that order. Its UpdateMetadata requests share one
// body, which must not be modified. A request may arrive twice; brokers detect that by its epochs.
package control
