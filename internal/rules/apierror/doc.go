// Package apierror pairs a Kafka error code with a message, either as a Go error
// or as a row of a response, and converts between the two. It also lists the
// codes that package kafka does not export.
package apierror
