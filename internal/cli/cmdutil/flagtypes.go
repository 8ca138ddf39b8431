package cmdutil

import (
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/zkcontroller/zkcontroller/internal/base/parse"
)

// SizeFlag adds a flag for a number of bytes. The command checks its range, since -1 can mean no limit.
func SizeFlag(f *pflag.FlagSet, name string, value int64, usage string) *int64 {
	SizeVar(f, &value, name, usage)
	return &value
}

// SizeVar is like SizeFlag, and stores the value in p, which holds the default.
func SizeVar(f *pflag.FlagSet, p *int64, name, usage string) { f.Var((*sizeValue)(p), name, usage) }

type sizeValue int64

func (v *sizeValue) String() string { return strconv.FormatInt(int64(*v), 10) }
func (v *sizeValue) Type() string   { return "size" }

func (v *sizeValue) Set(s string) error {
	n, err := strconv.ParseInt(strings.TrimSpace(s), 0, 64) // as NumberFlag reads it
	if err != nil {
		n, err = parse.Size(s)
	}
	*v = sizeValue(n)
	return err
}

// RateFlag is SizeFlag for bytes a second. It also takes the form that reports print, such as "8 MiB/s".
func RateFlag(f *pflag.FlagSet, name string, value int64, usage string) *int64 {
	RateVar(f, &value, name, usage)
	return &value
}

// RateVar is like RateFlag, and stores the value in p, which holds the default.
func RateVar(f *pflag.FlagSet, p *int64, name, usage string) {
	f.Var(rateValue{(*sizeValue)(p)}, name, usage)
}

type rateValue struct{ *sizeValue }

func (v rateValue) Set(s string) error { return v.sizeValue.Set(strings.TrimSuffix(s, "/s")) }

// DurationFlag adds a flag for a duration.
func DurationFlag(f *pflag.FlagSet, name string, value time.Duration, usage string) *time.Duration {
	DurationVar(f, &value, name, value, usage)
	return &value
}

// DurationVar is like DurationFlag, and stores the value in p.
func DurationVar(f *pflag.FlagSet, p *time.Duration, name string, value time.Duration, usage string) {
	*p = value
	f.Var((*durationValue)(p), name, usage)
}

type durationValue time.Duration

func (v *durationValue) Type() string { return "duration" }

func (v *durationValue) String() string {
	if *v == 0 {
		return "0" // the help omits this default, but not "0s"
	}
	return time.Duration(*v).String()
}

func (v *durationValue) Set(s string) error {
	d, err := parse.Duration(s)
	*v = durationValue(d)
	return err
}

// ListenVar adds a flag for an address to listen on, and stores it in p as HOST:PORT.
func ListenVar(f *pflag.FlagSet, p *string, name, value, usage string) {
	*p = value
	f.Var((*listenValue)(p), name, usage)
}

type listenValue string

func (v *listenValue) String() string { return string(*v) }
func (v *listenValue) Type() string   { return "address" }

func (v *listenValue) Set(s string) error {
	if s == "" { // as from an unset shell variable; the default stays
		return nil
	}
	if s != ":" && strings.HasSuffix(s, ":") { // any free port, but two unset variables must not open all interfaces
		s += "0"
	}
	address, err := parse.PlainAddress(s)
	*v = listenValue(address)
	return err
}

// flagAlias makes --alias another name of the flag --own that neither the help nor completion shows.
// Both names lead to one flag, so Lookup and Changed work with either.
func flagAlias(f *pflag.FlagSet, alias, own string) {
	others := f.GetNormalizeFunc()
	f.SetNormalizeFunc(func(f *pflag.FlagSet, name string) pflag.NormalizedName {
		if name == alias {
			name = own
		}
		return others(f, name)
	})
}

// HideFlags keeps flags out of the help and of completion.
func HideFlags(f *pflag.FlagSet, names ...string) {
	for _, name := range names {
		f.Lookup(name).Hidden = true
	}
}
