package servecmd

import (
	"errors"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
)

// recordFlags holds --record and --record-max.
type recordFlags struct {
	path string
	max  fileSize
}

func (r *recordFlags) add(f *pflag.FlagSet, usage string) {
	f.StringVar(&r.path, "record", "", usage)
	f.Var(&r.max, "record-max", "at this size, such as 256MiB, rename the record to FILE.1 and begin it anew (default: never)")
}

func (r *recordFlags) check() error {
	if r.max > 0 && r.path == "" {
		return cmdutil.UsageError("--record-max limits the file of --record; give both")
	}
	return nil
}

// fileSize is a flag's number of bytes.
type fileSize int64

var sizeUnits = map[string]int64{"": 1, "b": 1, "kb": 1e3, "mb": 1e6, "gb": 1e9, "kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30}

func (s *fileSize) Type() string   { return "size" }
func (s *fileSize) String() string { return strconv.FormatInt(int64(*s), 10) }

func (s *fileSize) Set(text string) error {
	suffix := strings.TrimLeft(text, "0123456789")
	n, err := strconv.ParseInt(strings.TrimSuffix(text, suffix), 10, 64)
	unit := sizeUnits[strings.ToLower(strings.TrimSpace(suffix))]
	switch {
	case err != nil || unit == 0 || n > 1<<62/unit:
		return errors.New("give a whole number of KiB, MiB or GiB, such as 256MiB")
	case n > 0 && n*unit < 4<<10:
		return errors.New("give at least 4KiB; a number without a unit counts bytes")
	}
	*s = fileSize(n * unit)
	return nil
}
