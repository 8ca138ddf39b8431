package commitlog

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// ErrPartial is wrapped by the error for a truncated batch.
var ErrPartial = errors.New("not a whole batch")

// ErrUnpacksTooLarge is wrapped by the error for records that exceed the decompression limit.
var ErrUnpacksTooLarge = errors.New("records unpack to too many bytes")

// Error describes why records were rejected. The fault lies with their sender.
type Error struct {
	Code   kafka.ErrorCode // error code for the response
	Record int             // index of the record in the batch, or -1 for the whole batch
	Reason string
	Next   *Error // the next rejected record of the same batch, or nil

	partial bool
	tooMuch bool // it wraps ErrUnpacksTooLarge
}

// Error returns the code's name and the reason.
func (e *Error) Error() string {
	if e.Record >= 0 {
		return fmt.Sprintf("%s: record %d: %s", e.Code, e.Record, e.Reason)
	}
	return e.Code.String() + ": " + e.Reason
}

// Is makes errors.Is find ErrPartial and ErrUnpacksTooLarge.
func (e *Error) Is(target error) bool {
	return e.partial && target == ErrPartial || e.tooMuch && target == ErrUnpacksTooLarge
}

func refuse(code kafka.ErrorCode, format string, args ...any) *Error {
	return &Error{Code: code, Record: -1, Reason: fmt.Sprintf(format, args...)}
}

func refuseUnpacked(what string, bound int) *Error {
	return &Error{Code: kafka.MessageTooLarge, Record: -1, Reason: fmt.Sprintf("the %s unpack to more than %d bytes", what, bound), tooMuch: true}
}

func refuseRecord(code kafka.ErrorCode, record int, format string, args ...any) *Error {
	return &Error{Code: code, Record: record, Reason: fmt.Sprintf(format, args...)}
}

// maxRecordErrors bounds the response to a small compressed batch of millions of bad records.
const maxRecordErrors = 10_000

// recordErrors collects the rejected records of a batch. The first carries the code for the batch:
// INVALID_TIMESTAMP if any record has it, as in Kafka.
type recordErrors struct {
	first, last *Error
	count       int
}

func (r *recordErrors) add(code kafka.ErrorCode, record int, format string, args ...any) {
	if r.count++; r.count <= maxRecordErrors {
		e := refuseRecord(code, record, format, args...)
		if r.first == nil {
			r.first = e
		} else {
			r.last.Next = e
		}
		r.last = e
	}
	if code == kafka.InvalidTimestamp {
		r.first.Code = code
	}
}

// OffsetOutOfRange is the error for an offset outside the range that an operation allows.
type OffsetOutOfRange struct{ Offset, Start, End int64 }

// Error returns a message with the offset and the range.
func (e *OffsetOutOfRange) Error() string {
	return fmt.Sprintf("OFFSET_OUT_OF_RANGE: offset %d is not in the log's %d to %d", e.Offset, e.Start, e.End)
}

// UnexpectedOffset is the error for a follower append below the log end offset.
type UnexpectedOffset struct{ Offset, End int64 }

// Error returns a message with both offsets.
func (e *UnexpectedOffset) Error() string {
	return fmt.Sprintf("append of offset %d to a log that ends at %d", e.Offset, e.End)
}

// StorageError reports a failed file operation. After a failed write the Log must be reopened.
type StorageError struct {
	Op, Path string
	Err      error
}

// Error returns the operation, the path and the cause.
func (e *StorageError) Error() string { return fmt.Sprintf("%s %s: %v", e.Op, e.Path, e.Err) }

// Unwrap returns the cause.
func (e *StorageError) Unwrap() error { return e.Err }

// DamageError reports corruption of records that had been written successfully.
type DamageError struct {
	Path   string
	At     int64 // byte position in the file
	Reason string
}

// Error returns the position, the reason and the remedy.
func (e *DamageError) Error() string {
	return fmt.Sprintf("%s is damaged at byte %d: %s; if another replica is in sync, move the partition's folder out of the log directory, and it is copied again; otherwise keep it, since it may be the only copy", e.Path, e.At, e.Reason)
}

// Code returns the Kafka error code for an error of this package, and NoError for nil.
func Code(err error) kafka.ErrorCode {
	var (
		e      *Error
		outOf  *OffsetOutOfRange
		disk   *StorageError
		damage *DamageError
	)
	switch {
	case err == nil:
		return kafka.NoError
	case errors.As(err, &e):
		return e.Code
	case errors.As(err, &outOf):
		return kafka.OffsetOutOfRange
	case errors.As(err, &disk), errors.As(err, &damage):
		return kafka.KafkaStorageError
	}
	return kafka.UnknownServerError
}

func isPartial(err error) bool { return errors.Is(err, ErrPartial) }

// OutOfHandles reports whether err is a temporary lack of file handles rather than a disk failure.
func OutOfHandles(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}
