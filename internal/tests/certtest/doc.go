// Package certtest makes certificate authorities, certificates and stores for tests.
// For a foreign certificate, make a second Authority.
package certtest
