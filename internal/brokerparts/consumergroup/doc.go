// Package consumergroup has the consumer protocol of KIP-848, as Kafka 4.4 serves it. Package groups keeps the offsets
// of its groups, and writes their records.
//
// Members only send heartbeats, and the coordinator assigns. Three kinds of epochs say how far that has come:
//
//  1. The group's epoch rises when a member leaves, or a subscription or a subscribed topic changes.
//  2. The next heartbeat computes a target assignment for that epoch (assign.go).
//  3. Each member's epoch follows once the member has given up what its target lacks (reconcile.go).
//
// For example, A has partitions 0 and 1 in epoch 2, and B joins. The target of epoch 3 gives partition 1 to B. B enters
// epoch 3 at once, but with nothing, since A still owns the partition. A's next answer lacks partition 1, and A stays in
// epoch 2 until a heartbeat shows that it has let go. Only then does B's next answer have the partition.
//
// A Group changes at once, and collects a record for each change. The caller must call Take after each request, and may
// answer only when those records and all earlier ones are committed. So no member acts on a state that the next
// coordinator could lack.
package consumergroup
