package main

import (
	"context"
	"fmt"
	"io"
	"os"
)

func main() {
	os.Exit(command(context.Background(), os.Args[1:], os.Stdout, os.Stderr))
}

// command returns the exit code: 1 if a case fails, and 2 if the arguments are wrong or name no case.
func command(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	if len(args) < 2 || args[0] != "run" {
		fmt.Fprintln(stderr, "usage: go run ./internal/tests/cases run DIR|FILE...")
		return 2
	}
	_, failed, _, err := Run(ctx, args[1:], stdout)
	switch {
	case err != nil:
		fmt.Fprintln(stderr, "cases:", err)
		return 2
	case failed > 0:
		return 1
	}
	return 0
}
