// Package digestmd5 implements both sides of SASL DIGEST-MD5 (RFC 2831) as ZooKeeper
// uses it: for authentication only, with a fixed realm. Callers supply the nonces.
package digestmd5
