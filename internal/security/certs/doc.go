// Package certs issues ECDSA P-256 certificates for throw-away clusters and tests.
package certs
