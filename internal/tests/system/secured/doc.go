// Package secured tests clusters that mix this program with Kafka 3.9.1 under SASL_SSL,
// ACLs and zookeeper.set.acl (spec/security.md). Both programs start from the same
// server.properties, JAAS files and stores.
package secured
