// Package adminclient sends requests to an admin port, with or without mutual TLS, and explains
// why a secured one refused them.
package adminclient
