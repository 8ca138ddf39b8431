package cmdutil

import (
	"context"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
)

// readInput reads the file that a flag names; "-" is standard input. The name it
// returns is for messages.
func readInput(cmd *cobra.Command, flag string) (name string, data []byte, err error) {
	path := cmd.Flag(flag).Value.String()
	if flag == PlanFlag && PlanFolder(cmd) != "" {
		path = filepath.Join(path, planfile.AllFile)
	}
	name, read := path, func() ([]byte, error) { return userfile.Read(path, userfile.Plan) }
	switch {
	case path == "" && cmd.Flag(flag).Hidden:
		return "", nil, UsageError("no plan: give its file as an argument, or - for standard input")
	case path == "":
		return "", nil, UsageError("no file: give --%s FILE, or - for standard input", flag)
	case path == "-":
		name = "standard input"
		read = func() ([]byte, error) { return userfile.ReadAll(cmd.InOrStdin(), name, userfile.Plan) }
	}
	if data, err = ReadUntilDone(cmd.Context(), read); err != nil {
		return "", nil, UsageError("%s: %w", inputName(cmd, flag), err)
	}
	return name, data, nil
}

// inputName returns what the help calls the file of a flag. The only hidden one is the plan's.
func inputName(cmd *cobra.Command, flag string) string {
	if cmd.Flag(flag).Hidden {
		return "the plan"
	}
	return "--" + flag
}

// ReadUntilDone returns as soon as ctx ends. A read from a terminal or a pipe
// cannot be interrupted, so it is left to end with the process.
func ReadUntilDone(ctx context.Context, read func() ([]byte, error)) ([]byte, error) {
	var data []byte
	done := make(chan error, 1)
	go func() {
		var err error
		data, err = read()
		done <- err
	}()
	select {
	case err := <-done:
		return data, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
