package servecmd

import (
	"github.com/spf13/pflag"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
)

// eventLogFlags holds --event-log and --event-log-max.
type eventLogFlags struct {
	path string
	max  int64
	flag *pflag.Flag // --event-log
}

func (e *eventLogFlags) add(f *pflag.FlagSet, usage string) {
	f.StringVar(&e.path, "event-log", "", usage)
	cmdutil.SizeVar(f, &e.max, "event-log-max", "rename the event log to FILE.1 at this size")
	e.flag = f.Lookup("event-log")
}

func (e *eventLogFlags) check() error {
	switch {
	case e.flag.Changed && e.path == "":
		return cmdutil.UsageError("--event-log is empty; name a file, or leave it out to write none")
	case e.path == "true" || e.path == "false":
		return cmdutil.UsageError("--event-log takes a file, not %[1]s; did you mean --records=%[1]s? For a file of that name, give ./%[1]s", e.path)
	case e.max != 0 && e.max < 4<<10:
		return cmdutil.UsageError("--event-log-max: give at least 4KiB; a number without a unit counts bytes")
	case e.max > 0 && e.path == "":
		return cmdutil.UsageError("--event-log-max limits the file of --event-log; give both")
	}
	return eventlog.CheckRotation(e.max)
}
