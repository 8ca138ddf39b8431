// Package security groups the mechanisms of TLS, SASL and ACLs, and the readers of their files.
// Where ACLs and users are stored belongs in admin, and how a process is secured in node.
//
// Tests here and elsewhere that carry a number such as L-001 check that row of internal/security/scenarios.md.
package security
