// Package password reads and writes the encrypted values that Kafka's PasswordEncoder
// stores in the dynamic configurations of brokers.
package password
