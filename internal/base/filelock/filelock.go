// Package filelock takes advisory locks that conflict with those of Java's FileChannel, and so
// with Kafka's. On systems other than Linux it does nothing.
package filelock

import "errors"

// ErrHeld means that the lock is held through another open file, in this process or another.
var ErrHeld = errors.New("it is held")
