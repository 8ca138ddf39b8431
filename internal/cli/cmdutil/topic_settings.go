package cmdutil

import (
	"errors"
	"os"
	"strings"

	"github.com/spf13/pflag"
)

// TopicSettingFlags adds --set. It also replaces --config by a flag that takes Kafka's
// KEY=VALUE as well as a file.
func TopicSettingFlags(f *pflag.FlagSet) {
	f.StringArray("set", nil, "a topic setting as `KEY=VALUE`; may be repeated")
	f.Var(&fileOrSetting{settings: f.Lookup("set").Value}, "config", "this program's configuration `FILE` (ZKC_CONFIG)")
}

type fileOrSetting struct {
	file     string
	settings pflag.Value
}

func (v *fileOrSetting) String() string { return v.file }
func (v *fileOrSetting) Type() string   { return "string" }

func (v *fileOrSetting) Set(s string) error {
	if strings.Contains(s, "=") {
		return v.settings.Set(s)
	}
	if _, err := os.Stat(s); errors.Is(err, os.ErrNotExist) {
		return errors.New("there is no such file; for a topic setting, give --set KEY=VALUE")
	}
	v.file = s
	return nil
}
