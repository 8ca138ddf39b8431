package cmdutil

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zkcontroller/zkcontroller/internal/base/parse"
	"github.com/zkcontroller/zkcontroller/internal/config"
)

// anyKeyAnnotation marks the --set of a server. Under topics, --set names a topic's settings instead.
const anyKeyAnnotation = "any-configuration-key"

// SetKeyFlag adds --set KEY=VALUE, which sets any configuration key.
func SetKeyFlag(f *pflag.FlagSet) {
	f.StringArray("set", nil, "set a configuration `KEY=VALUE`; may be repeated")
	f.Lookup("set").Annotations = map[string][]string{anyKeyAnnotation: {"yes"}}
}

// MillisKeyFlag is KeyFlag for a key in milliseconds, which the user gives as a duration.
func MillisKeyFlag(f *pflag.FlagSet, name, key, usage string) {
	KeyFlag(f, name, key, usage)
	f.Lookup(name).Value = new(millisValue)
}

type millisValue string

func (v *millisValue) String() string { return string(*v) }
func (v *millisValue) Type() string   { return "duration" }

func (v *millisValue) Set(s string) error {
	d, err := parse.Duration(s)
	if err == nil && d < time.Millisecond {
		return errors.New("give at least 1ms")
	}
	*v = millisValue(strconv.FormatInt(d.Milliseconds(), 10))
	return err
}

// keysOfFlags returns the configuration keys that the command line sets.
func keysOfFlags(flags *pflag.FlagSet) (keys map[string]config.Flag, err error) {
	keys = map[string]config.Flag{}
	flags.Visit(func(f *pflag.Flag) {
		set := func(key, value string) {
			if other, ok := keys[key]; ok && other.Name != f.Name {
				err = UsageError("--%s and --%s both set %s; give one", other.Name, f.Name, key)
			}
			keys[key] = config.Flag{Name: f.Name, Value: value}
		}
		if key := f.Annotations[keyAnnotation]; len(key) == 1 {
			set(key[0], f.Value.String())
		}
		if f.Annotations[anyKeyAnnotation] == nil {
			return
		}
		for _, pair := range (ParsedFlags{flags}).List(f.Name) {
			key, value, ok := strings.Cut(pair, "=")
			if key = strings.TrimSpace(key); !ok || key == "" {
				err = UsageError("--set takes KEY=VALUE, such as min.insync.replicas=2")
			}
			set(key, value)
		}
	})
	return keys, err
}

// collectFlagKeys adds the name of each flag of a command and its subcommands to keys, with the key that it
// sets, or "". One file may serve several commands, so a name counts even if another command has the flag.
func collectFlagKeys(cmd *cobra.Command, keys map[string]string) {
	add := func(f *pflag.Flag) {
		if key := f.Annotations[keyAnnotation]; len(key) == 1 {
			keys[f.Name] = key[0]
		} else if _, seen := keys[f.Name]; !seen {
			keys[f.Name] = ""
		}
	}
	cmd.Flags().VisitAll(add)
	cmd.PersistentFlags().VisitAll(add)
	for _, sub := range cmd.Commands() {
		collectFlagKeys(sub, keys)
	}
}
