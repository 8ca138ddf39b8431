// Package securedclients runs the rows of internal/security/scenarios.md that concern clients with
// the Java client 3.9.1, librdkafka and franz-go, against the program started on a
// server.properties and a JAAS file. It also tries the files that dev --secure writes.
//
// No stock client produces the following rows; the tests of wire and brokerport send them:
//
//   - L-006, L-008, L-015, L-024: malformed messages and mechanism names
//   - L-018, L-025: SaslHandshake v0, and a request after the end of the session
//   - L-020, L-021, L-022, L-028, L-029: SASL requests out of order, or a change of mechanism
//   - L-077, L-078: requests of controllers and followers
//
// Where only some clients can produce a step, the table gives the reason. L-043 to L-057,
// L-076, L-081 to L-098 and L-100 concern startup, ZooKeeper and the tools.
package securedclients
