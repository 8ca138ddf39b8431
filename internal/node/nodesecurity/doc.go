// Package nodesecurity turns Kafka's ssl.*, sasl.*, authorizer and listener keys into the
// settings of a broker or controller (spec/security.md §2).
//
// Load reads all stores and JAAS files, so that a mistake stops the start and not the first
// connection. Its errors name a key and never contain a secret.
package nodesecurity
