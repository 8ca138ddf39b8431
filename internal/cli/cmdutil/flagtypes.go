package cmdutil

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/zkcontroller/zkcontroller/internal/base/parse"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
)

type integer interface{ int | int16 | int32 | int64 }

// NumberFlag adds a flag for a decimal integer in the range of T. Use it instead of pflag's, which read 010 as 8.
func NumberFlag[T integer](f *pflag.FlagSet, name string, value T, usage string) *T {
	NumberVar(f, &value, name, value, usage)
	return &value
}

// NumberVar is like NumberFlag, and stores the value in p.
func NumberVar[T integer](f *pflag.FlagSet, p *T, name string, value T, usage string) {
	*p = value
	f.Var(numberValue[T]{p}, name, usage)
}

type numberValue[T integer] struct{ p *T }

func (v numberValue[T]) String() string { return fmt.Sprint(*v.p) }
func (v numberValue[T]) Type() string   { return "int" }

func (v numberValue[T]) Set(s string) error {
	n, err := strconv.ParseInt(strings.TrimSpace(s), 10, 64)
	switch {
	case errors.Is(err, strconv.ErrSyntax):
		return errors.New("give a whole number, in digits only")
	case err != nil, int64(T(n)) != n:
		return errors.New("the number is too large")
	}
	*v.p = T(n)
	return nil
}

// NumbersVar is NumberVar for a list with commas. A repeated flag adds to the list.
func NumbersVar(f *pflag.FlagSet, p *[]int, name, usage string) {
	f.Var((*numbersValue)(p), name, usage)
}

type numbersValue []int

func (v *numbersValue) String() string { return strings.Join(slicesx.Map(*v, strconv.Itoa), ",") }
func (v *numbersValue) Type() string   { return "intSlice" }

func (v *numbersValue) Set(s string) error {
	for word := range strings.SplitSeq(s, ",") {
		var n int
		if err := (numberValue[int]{&n}).Set(word); err != nil {
			return err
		}
		*v = append(*v, n)
	}
	return nil
}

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
	n, err := strconv.ParseInt(strings.TrimSpace(s), 10, 64) // parse.Size takes no sign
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
