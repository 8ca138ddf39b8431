// Package principal maps the subject of a client certificate to a user name, as Kafka's
// ssl.principal.mapping.rules do (spec/security.md §5.1).
package principal
