// Package keystore reads Kafka's TLS keys, and the key and trust stores that they name, into a
// *tls.Config for a client or server (spec/security.md §2.3). A store is PEM, PKCS12 or JKS;
// its contents decide which. Errors never contain a password or key.
//
// It uses only the standard library. Formats other than unencrypted PEM need a Decoder.
package keystore
