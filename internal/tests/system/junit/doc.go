// Package junit builds the Maven artifacts of wrappers/java and uses them outside the checkout:
// with the example of docs/testing.md on the newest and the oldest JUnit, with the tests in
// wrappers/java/src/test, and in JVMs that are killed. TestSpring runs a Spring Boot project on them
// and on embedded Kafka.
package junit
