// Package apiversions looks up the request versions that a Kafka release served.
package apiversions
