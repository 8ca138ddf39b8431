// Package topicplan validates new topics and partitions and places their replicas
// (spec/admin-api.md §2, §4), for the controller, the brokers and the tools alike.
//
// Clients see the first check that fails, so the checks run in Kafka's order.
// Messages that are capitalized are Kafka's, which tools compare. Every error wraps
// the kafka.ErrorCode for the response. The package is pure, so the caller must
// first check whether the topic exists.
package topicplan
