package errkind

import (
	"errors"
	"fmt"
)

// NotFoundError reports that a request names a broker, rack, topic, partition or group that does not exist.
type NotFoundError struct{ error }

// StateError reports that the cluster's present state does not allow a request.
type StateError struct{ error }

// NotFound returns a NotFoundError.
func NotFound(format string, args ...any) error { return NotFoundError{fmt.Errorf(format, args...)} }

// NotNow returns a StateError.
func NotNow(format string, args ...any) error { return StateError{fmt.Errorf(format, args...)} }

// ErrStopping is returned for a Cluster whose Close has begun.
var ErrStopping = errors.New("the cluster is stopping")
