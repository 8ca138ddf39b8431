package cmdutil

import (
	"errors"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// TopicSettingFlags adds --set. It also replaces --config by a flag that takes Kafka's
// KEY=VALUE as well as a file.
func TopicSettingFlags(f *pflag.FlagSet) {
	f.StringArray("set", nil, "a topic setting as `KEY=VALUE`; may be repeated")
	f.Var(&fileOrSetting{settings: f.Lookup("set").Value}, "config", "this program's configuration `FILE` (ZKC_CONFIG)")
}

// UnsetFlags adds --unset, and Kafka's --delete-config, which also takes a comma-separated list.
func UnsetFlags(f *pflag.FlagSet) {
	f.StringArray("unset", nil, "`KEY` to reset to its default; may be repeated")
	f.StringArray("delete-config", nil, "like --unset, but takes KEY[,KEY...]")
	HideFlags(f, "delete-config")
}

// UnsetKeys returns the keys of UnsetFlags. unknown are those of --unset that Kafka does not
// define. Only the topic can tell whether such a key is a typo or, for example, a vendor's.
func (f ParsedFlags) UnsetKeys(set map[string]string) (keys, unknown []string, _ error) {
	for _, word := range f.List("unset") {
		key := strings.TrimSpace(word)
		switch _, isSet := set[key]; {
		case key == "":
			return nil, nil, UsageError("--unset is empty: give the key of a setting, such as retention.ms")
		case strings.Contains(key, "="):
			return nil, nil, UsageError("--unset %q: give the key without a value, or use --set", word)
		case isSet:
			return nil, nil, UsageError("%q is in both --set and --unset: give only one of them", key)
		}
		if _, ok := kafka.TopicConfigFor(key); !ok {
			unknown = append(unknown, key)
		}
		keys = append(keys, key)
	}
	for _, word := range f.List("delete-config") {
		keys = append(keys, keysToDelete(word, set)...)
	}
	return slicesx.Distinct(keys), unknown, nil
}

// keysToDelete splits a value of --delete-config, as kafka-configs does. It drops the keys of a list
// that are also in set, because brokers refuse a request that names a key twice.
func keysToDelete(word string, set map[string]string) (keys []string) {
	isList := strings.Contains(word, ",") && strings.Trim(word, ", \t\r\n") != ""
	if !isList {
		return []string{strings.TrimSpace(word)}
	}
	for key := range strings.SplitSeq(word, ",") {
		key = strings.TrimSpace(key)
		if _, isSet := set[key]; key != "" && !isSet {
			keys = append(keys, key)
		}
	}
	return keys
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
