// Package kraft tests the migration to KRaft with a real KRaft controller of
// Kafka 3.9 (scenarios.md). Most of its tests run only with
// TEST_KRAFT=full.
package kraft
