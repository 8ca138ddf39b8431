// Package guide says where a migration to KRaft stands, what to do next, and whether it
// may be finalized. It never writes.
//
// It adds to readiness.Check what only the servers know. Each broker shows its mode, and
// by a request that it must forward, that it has heard from the KRaft controller. Each
// controller shows whether it still runs in migration mode, which the znodes cannot.
//
// Finalizing cannot be undone, so whatever is unknown counts as an obstacle.
package guide
