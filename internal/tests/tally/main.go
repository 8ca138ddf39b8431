// Tally runs "go test" and says what failed, what was skipped and why, and which packages took
// the longest. It is a Go program so that "make test" needs nothing but Go.
//
//	tally [ARGUMENTS OF go test]
//	tally -only TEST,... [ARGUMENTS OF go test]
//	tally -total FILE
//	tally -total-sample FILE
//
// With -only, tally runs the named tests and fails unless each has run. With "go test -run", a
// renamed or skipped test would drop out of a sample unnoticed.
//
// If TEST_RESULTS names a file, tally appends a line to it for each test, with tabs between the
// fields: pass, fail or skip; the package; the test; the reason. Scripts add lines in the same
// form. With -total, tally counts such a file, in which a test may appear once for each tier.
// A test that every tier left to another one counts as failed, or with -total-sample as skipped.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
)

func main() {
	ok, err := run(os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "tally:", err)
	}
	if !ok || err != nil {
		os.Exit(1)
	}
}

func run(args []string) (ok bool, err error) {
	if len(args) == 2 && (args[0] == "-total" || args[0] == "-total-sample") {
		text, err := os.ReadFile(args[1])
		if err != nil {
			return false, err
		}
		results := merge(parseResults(string(text)))
		if args[0] == "-total" {
			failLeftOut(results)
		}
		return summarize(os.Stdout, results), nil
	}
	var only []string
	if len(args) >= 2 && args[0] == "-only" {
		only = strings.Split(args[1], ",")
		args = append(args[2:], "-run", "^("+strings.Join(only, "|")+")$")
	}
	results, err := goTest(os.Stdout, args)
	if err != nil {
		return false, err
	}
	results = append(results, missing(only, results)...)
	ok = summarize(os.Stdout, results)
	if path := os.Getenv("TEST_RESULTS"); path != "" {
		err = appendResults(path, results)
	}
	return ok, err
}

func goTest(w io.Writer, args []string) ([]result, error) {
	cmd := exec.Command("go", append(append([]string{"test"}, args...), "-json")...)
	// Many tests wait, so one more package than there are cores keeps them busy. Arguments override this.
	cmd.Env = append(slices.DeleteFunc(os.Environ(), isSetting), fmt.Sprintf("GOFLAGS=-p=%d %s", runtime.GOMAXPROCS(0)+1, os.Getenv("GOFLAGS")))
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	results, readErr := follow(events, w)
	// The go command can also fail before it reaches a package, for example on a bad flag.
	if err := errors.Join(readErr, cmd.Wait()); err != nil && count(results, "fail") == 0 {
		results = append(results, result{"fail", "go", "test", err.Error()})
	}
	return results, nil
}

// isSetting reports whether a variable configures zkcontroller. A terminal may have ZKC_ZOOKEEPER set
// to a cluster in use, which the tests must never reach.
func isSetting(variable string) bool {
	return strings.HasPrefix(variable, "ZKC_") && !strings.HasPrefix(variable, "ZKC_JARS=")
}
