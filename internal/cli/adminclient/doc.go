// Package adminclient sends requests to an admin port, with or without mutual TLS, and explains
// why it refused them.
package adminclient
