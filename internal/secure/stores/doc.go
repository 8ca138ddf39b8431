// Package stores reads Kafka's TLS keys, and the key and trust stores that they name, into a
// *tls.Config for secure.Handshake (spec/security.md §2.3). A store is PEM, PKCS12 or JKS;
// its contents decide which. Errors never contain a password or key.
//
// zktest must not depend on this package, which needs third-party modules.
package stores
