// Package devsecurity secures the cluster of dev --secure and zktest.Secure: it makes a
// throw-away authority, users, ACLs, the nodes' keys and files for clients (docs/security.md).
//
// The authority and the passwords can be kept across runs. All other certificates are issued at
// each start. zktest imports this package, so it must not add third-party modules.
package devsecurity
