// Package kfake benchmarks zktest against franz-go's kfake, the lightest fake Kafka cluster. It is a
// module of its own so that users of zktest do not depend on kfake. See ../README.md.
package kfake
