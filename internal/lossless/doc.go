// Package lossless tests that a cluster loses no data: every record acknowledged with acks=all must
// be read back exactly once and in order, whatever faults its brokers suffered.
//
// Run drives idempotent producers and consumers while injecting faults. It then removes the faults,
// waits for full ISRs and reads every replica. History.Check compares the acknowledgements and the
// consumed records with the final logs. A record whose produce failed may appear once or not at
// all.
//
// The seed determines the faults but not their exact timing, so it does not always reproduce a
// failure.
package lossless
