// Package principal turns the subject of a client certificate into the name that ACLs use. It writes
// distinguished names as Java does (RFC 2253), and maps them to user names as Kafka's
// ssl.principal.mapping.rules do (spec/security.md §5.1).
package principal
