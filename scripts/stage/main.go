// Command stage prepares the files that packages hold. It is written in Go so that pip and
// "make maven-install" need no other language. Run it in the root of the repository.
//
//	stage program DIR [OS/ARCH]  builds the program and its licenses into DIR, and prints its version
//	stage pages DIR URL          copies the README and docs/; links to other files then start with URL
//
// A license that cannot be found is a warning, or an error if REQUIRE_LICENSES is set.
package main

import (
	"errors"
	"fmt"
	"os"
	"runtime"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "stage:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	switch {
	case len(args) == 2 && args[0] == "program":
		return stageProgram(args[1], runtime.GOOS+"/"+runtime.GOARCH)
	case len(args) == 3 && args[0] == "program":
		return stageProgram(args[1], args[2])
	case len(args) == 3 && args[0] == "pages":
		return stagePages(os.DirFS("."), args[1], args[2])
	}
	return errors.New("usage: stage program DIR [OS/ARCH] | pages DIR URL")
}
