package leaks

import (
	"fmt"
	"os"
	"time"

	"go.uber.org/goleak"
)

// patience is shorter than the tests' session timeouts, which would end a leaked session.
const patience = 10 * time.Second

// Find returns an error that lists the goroutines that do not end.
func Find(options ...goleak.Option) error {
	for deadline := time.Now().Add(patience); ; {
		if err := goleak.Find(options...); err == nil || time.Now().After(deadline) {
			return err
		}
	}
}

// Exit ends TestMain with the tests' exit code, or with 1 if they passed but left goroutines.
func Exit(code int) {
	if code == 0 {
		if err := Find(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}
	os.Exit(code)
}
