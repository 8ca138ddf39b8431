// Package firstclusters judges doctor with a client, on clusters as people first set them up. It has only tests.
//
// Each broker is a process with a server.properties. TestEmulatedBrokers and TestRealBrokers run the same table
// (table_test.go). A client creates a topic, writes, reads in a group and commits a transaction (client_test.go).
// Where it fails, doctor must name the setting, and the edit that its step describes (edits_test.go) must let the
// broker start and the client succeed. Where it works, doctor must raise no alarm.
//
// A new step that edits a broker's settings or files gets a row here. These are tested elsewhere:
//
//   - protocol-too-new needs two real releases: the upgrades of TestOrdinaryOutages in system/troubles.
//   - A log directory that is repaired or replaced, and the folders of a deleted or abandoned partition: TestTroubles
//     in system/troubles, and package remedies.
//   - The empty folder of replicas-missing: guard.yaml in package incidents.
//   - No broker starts with listener-without-protocol, so package remedies forges its registration.
package firstclusters
