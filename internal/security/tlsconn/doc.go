// Package tlsconn connects to TLS servers, verifies them as Java clients do, and explains
// failed handshakes (spec/security.md §3).
//
// It uses only the standard library, so zktest may depend on it. Package keystore reads
// key and trust stores into a *tls.Config.
package tlsconn
