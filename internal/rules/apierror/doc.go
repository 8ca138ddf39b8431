// Package apierror pairs a Kafka error code with a message, either as a Go error
// or as a row of a response, and converts between the two.
package apierror
