// Package accounts serves client quotas and SCRAM credentials, and refuses delegation tokens
// (spec/admin-api.md §9), for both the brokers' and the controller's port.
//
// A user's quotas and credentials share one znode, which real brokers follow through
// /config/changes. Changing one must preserve the other. Credentials and Quotas are a node's
// copies of them.
package accounts
