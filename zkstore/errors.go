package zkstore

import (
	"errors"
	"fmt"
	"strings"

	"github.com/go-zookeeper/zk"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// delivery is what an error of the library implies about the request.
type delivery uint8

const (
	answered delivery = iota // ZooKeeper's own answer; the code says which
	unsent                   // it was never sent
	expired                  // the session is over
	unknown                  // it may or may not have been executed
)

// libraryThrottled is the library's text for zkwire.ErrThrottled, a code that it does not know.
const libraryThrottled = "unknown error: -127"

// errThrottled replaces that error. The request was not executed, and may be sent again.
var errThrottled = fmt.Errorf("%w: the server is overloaded (zookeeper.throttled_op_wait_time); try again later", zkwire.ErrThrottled)

func isThrottled(err error) bool {
	return err != nil && (errors.Is(err, zkwire.ErrThrottled) || err.Error() == libraryThrottled)
}

// libraryQuotaExceeded is the library's text for zkwire.ErrQuotaExceeded, which it does not know either.
const libraryQuotaExceeded = "unknown error: -125"

var errQuotaExceeded = fmt.Errorf("%w: raise the hard quota on this znode or above it", zkwire.ErrQuotaExceeded)

// classify interprets an error of the library. Any error that is not known to come from
// ZooKeeper may hide a success (spec/zookeeper.md §1.3, 15).
func classify(err error) (delivery, zkpaths.Code) {
	switch {
	case err == nil:
		return answered, zkpaths.OK
	case errors.Is(err, zk.ErrNoServer):
		return unsent, zkpaths.Failed
	case errors.Is(err, zk.ErrSessionExpired):
		return expired, zkpaths.Failed
	case errors.Is(err, zk.ErrSessionMoved):
		// The server ignored it and will close the connection.
		return unsent, zkpaths.Failed
	case errors.Is(err, zk.ErrNoNode):
		return answered, zkpaths.NoNode
	case errors.Is(err, zk.ErrNodeExists):
		return answered, zkpaths.NodeExists
	case errors.Is(err, zk.ErrBadVersion):
		return answered, zkpaths.BadVersion
	case errors.Is(err, zk.ErrNotEmpty):
		return answered, zkpaths.NotEmpty
	case errors.Is(err, zk.ErrNoAuth):
		return answered, zkpaths.NoAuth
	case isAnswer(err):
		return answered, zkpaths.Failed
	}
	return unknown, zkpaths.Failed
}

// isAnswer reports whether err is any other definite refusal, by the server or the library.
func isAnswer(err error) bool {
	for _, e := range []error{zk.ErrAPIError, zk.ErrNoChildrenForEphemerals, zk.ErrInvalidACL, zk.ErrInvalidFlags,
		zk.ErrAuthFailed, zk.ErrNothing, zk.ErrReconfigDisabled, zk.ErrBadArguments, zk.ErrInvalidPath, zkwire.ErrThrottled} {
		if errors.Is(err, e) {
			return true
		}
	}
	return strings.HasPrefix(err.Error(), "unknown error: ")
}

// refused returns the Outcome of a refused operation.
func refused(code zkpaths.Code, err error) zkpaths.Outcome {
	o := zkpaths.Outcome{Code: code}
	switch {
	case code != zkpaths.Failed:
	case err.Error() == libraryQuotaExceeded:
		o.Err = errQuotaExceeded
	default:
		o.Err = fmt.Errorf("ZooKeeper refused it: %w", err)
	}
	return o
}

// tooLarge returns the Outcome of a request of size bytes, which is above maxRequest.
func tooLarge(size int) zkpaths.Outcome {
	return zkpaths.Outcome{Code: zkpaths.TooLarge, Err: fmt.Errorf("the request would have %d bytes; at most %d are sent, to stay below what ZooKeeper takes "+
		"(jute.maxbuffer, 1048575 bytes), so nothing was sent: put less into one znode, such as fewer partitions in a topic or fewer moves at a time", size, maxRequest)}
}

// neverArrives returns the Outcome of a write of size bytes that has cost the connection each time.
func neverArrives(size int) zkpaths.Outcome {
	return zkpaths.Outcome{Code: zkpaths.TooLarge, Err: fmt.Errorf("ZooKeeper closed the connection each of the %d times that it was sent this request of about %d bytes: "+
		"raise the servers' jute.maxbuffer, or put less into one znode", lossesToFail, size)}
}
