// Package clientconfig reads the properties of a Kafka client, with the key names of Java
// or librdkafka, into options for franz-go, and explains why a broker refused such a
// client (docs/tools.md). Errors never contain a password or key.
package clientconfig
