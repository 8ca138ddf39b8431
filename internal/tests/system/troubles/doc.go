// Package troubles stages what goes wrong in real clusters on Apache Kafka's own brokers and
// controller. doctor must name each trouble, and its remedies, run as printed, must cure it without
// losing a record that a producer had acknowledged.
package troubles
