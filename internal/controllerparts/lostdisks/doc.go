// Package lostdisks has the state and the decisions of the guard against lost disks (docs/lost-disks.md).
// controller/internal/diskguard/guard.go asks the brokers, and drives the state machines accordingly.
//
// A member of the ISR that returns with an empty disk can be elected, and the intact replicas then truncate their logs
// to match. Until it gets a LeaderAndIsr, such a broker reports that it has no folder for the replica. The guard uses that:
//
//  1. It asks each broker for its folders, when the broker registers and at a failover. Until the answer comes, the
//     broker is unverified (statemachine/folders.go).
//  2. A replica without a folder is offline. The outbox withholds its LeaderAndIsr, so the folder stays missing, and
//     every later controller with the guard finds the same.
//  3. The replica is released when another one leads without it, or when all others say that they have no records.
//  4. If it is the last member of the ISR and another replica may have records, it leaves the ISR, so that a controller
//     without the guard does not elect it either (statemachine/emptyisr.go).
//  5. If unclean elections are allowed, only a replica that may have records wins one meanwhile (unclean.go).
//
// A failed log directory may hold the folder. Kafka then creates no other, and the partition heals with the repair, under
// any controller. So the last member of an ISR neither starts empty nor leaves the ISR while its broker has one.
//
// Only this package marks brokers as unverified and folders as missing in the statemachine.Context.
package lostdisks
