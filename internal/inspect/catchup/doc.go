// Package catchup defines progress for replicas that are not in sync. doctor, wait and reassign all use it.
//
// The distance of a broker is the bytes that such replicas still lack of their leaders' logs, and progress means
// that it shrinks. A replica that grows more slowly than its leader therefore makes none. The replicas of a broker
// are judged together, because it copies only a few at a time.
//
// [Measure] takes a reading of the sizes and throttles. One reading shows whether a throttle is too low
// ([ByThrottle]). A [History] of readings shows how fast the distance shrinks. The package does no I/O.
package catchup
