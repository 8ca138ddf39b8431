// Package consumergroups tests groups of the consumer protocol (KIP-848) in a whole cluster whose coordinators
// fail. It has only tests. -groups.seed and -groups.rounds select the generated rounds, which use virtual time.
package consumergroups
