// Package secure connects to TLS servers, verifies them as Java clients do, and explains
// failed handshakes (spec/security.md §3).
//
// It uses only the standard library, so zktest may depend on it. Package stores, which reads
// key and trust stores into a *tls.Config, needs other modules and is for config and the commands.
package secure
