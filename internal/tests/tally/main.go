// Tally runs "go test" and says what failed, what was skipped and why, and which packages took
// the longest. It is a Go program so that "make test" needs nothing but Go.
//
//	tally [ARGUMENTS OF go test]
//	tally -total FILE
//
// If TEST_RESULTS names a file, tally appends a line to it for each test, with tabs between the
// fields: pass, fail or skip; the package; the test; the reason. Scripts add lines in the same
// form. With -total, tally counts such a file, in which a test may appear once for each tier.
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
	if len(args) == 2 && args[0] == "-total" {
		text, err := os.ReadFile(args[1])
		if err != nil {
			return false, err
		}
		return summarize(os.Stdout, merge(parseResults(string(text)))), nil
	}
	results, err := goTest(os.Stdout, args)
	if err != nil {
		return false, err
	}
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
