// Package kerberos tests the program's logins with MIT's KDC, Apache ZooKeeper and Kafka. A subtest
// that begins with numbers is the client's side of those rows of scenarios.md.
package kerberos
