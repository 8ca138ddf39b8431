package apierror

import (
	"errors"
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Error is a row's code and message as a Go error.
type Error struct{ events.RowError }

// Error returns the message.
func (e *Error) Error() string { return e.Message }

// Unwrap returns the code.
func (e *Error) Unwrap() error { return e.RowError.Error }

// New returns an *Error with a formatted message.
func New(code kafka.ErrorCode, format string, args ...any) error {
	return &Error{Row(code, format, args...)}
}

// Row returns a row with a formatted message.
func Row(code kafka.ErrorCode, format string, args ...any) events.RowError {
	return events.RowError{Error: code, Message: fmt.Sprintf(format, args...)}
}

// RowOf returns the row for err: the zero row for nil, and UNKNOWN_SERVER_ERROR
// for an error that wraps no code.
func RowOf(err error) events.RowError {
	if err == nil {
		return events.RowError{}
	}
	code := kafka.UnknownServerError
	errors.As(err, &code)
	return events.RowError{Error: code, Message: err.Error()}
}

// Fields returns the ErrorCode and ErrorMessage of a response for err: 0 and nil for nil.
func Fields(err error) (int16, *string) {
	if err == nil {
		return 0, nil
	}
	row := RowOf(err)
	return int16(row.Error), &row.Message
}
