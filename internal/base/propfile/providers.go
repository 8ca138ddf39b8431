package propfile

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
)

// ProvidersKey lists the providers. The keys of each begin with ProvidersKey, a dot and its name.
const ProvidersKey = "config.providers"

// ReferenceRemedy applies to every error of Resolve.
const ReferenceRemedy = "correct the reference or " + ProvidersKey + ", or give the value itself"

const classPrefix = "org.apache.kafka.common.config.provider."

// reference matches ${PROVIDER:[PATH:]NAME}.
var reference = regexp.MustCompile(`\$\{([^}]*?):(?:([^}]*?):)?([^}]*?)\}`)

// Resolve replaces the references in value, using the providers that config declares.
// Its errors quote only references to declared providers, since other text may be a password.
func Resolve(value string, config map[string]string) (resolved string, err error) {
	declared := split(config[ProvidersKey])
	resolved = reference.ReplaceAllStringFunc(value, func(text string) string {
		m := reference.FindStringSubmatch(text)
		if !slices.Contains(declared, m[1]) {
			if len(declared) > 0 || slices.Contains([]string{"env", "file", "dir", "directory"}, m[1]) {
				err = cmp.Or(err, errors.New("a reference names a provider that is not in "+ProvidersKey))
			}
			return text
		}
		found, failure := provider{ProvidersKey + "." + m[1] + ".", config}.get(m[2], m[3])
		if failure != nil {
			err = cmp.Or(err, fmt.Errorf("cannot resolve %s: %w", text, failure))
		}
		return found
	})
	if err != nil {
		return value, err
	}
	return strings.TrimSpace(resolved), nil
}

func split(list string) (items []string) {
	for item := range strings.SplitSeq(list, ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

type provider struct {
	prefix string // of its keys
	config map[string]string
}

func (p provider) option(name string) string { return strings.TrimSpace(p.config[p.prefix+name]) }

func (p provider) get(path, name string) (string, error) {
	switch p.option("class") {
	case classPrefix + "EnvVarConfigProvider":
		if path != "" {
			return "", errors.New("a variable has no path")
		}
		return p.variable(name)
	case classPrefix + "FileConfigProvider":
		return p.property(path, name)
	case classPrefix + "DirectoryConfigProvider":
		if path == "" || name != filepath.Base(name) {
			return "", errors.New("it needs a directory and the name of a file in it")
		}
		return p.read(filepath.Join(path, name))
	}
	return "", fmt.Errorf("%sclass is not %sEnvVarConfigProvider, FileConfigProvider or DirectoryConfigProvider", p.prefix, classPrefix)
}

func (p provider) variable(name string) (string, error) {
	const option = "param.allowlist.pattern"
	allowed, err := regexp.MatchString("^(?:"+cmp.Or(p.option(option), ".*")+")$", name)
	switch value, set := os.LookupEnv(name); {
	case err != nil:
		return "", fmt.Errorf("%s: %w", p.prefix+option, err)
	case !allowed:
		return "", errors.New("the variable does not match " + p.prefix + option)
	case !set:
		return "", errors.New("the variable is not set")
	default:
		return value, nil
	}
}

func (p provider) property(path, name string) (string, error) {
	if path == "" {
		return "", errors.New("it needs a file and a key")
	}
	text, err := p.read(path)
	if err != nil {
		return "", err
	}
	values, err := ParseUTF8([]byte(text)) // as Kafka reads it
	if err != nil {
		return "", err
	}
	value, ok := values[name]
	if !ok {
		return "", errors.New("the file has no such key")
	}
	return value, nil
}

func (p provider) read(path string) (string, error) {
	const option = "param.allowed.paths"
	contains := func(parent string) bool {
		below, err := filepath.Rel(parent, path)
		return err == nil && filepath.IsLocal(below)
	}
	if allowed := split(p.option(option)); len(allowed) > 0 && !slices.ContainsFunc(allowed, contains) {
		return "", errors.New("the path is outside " + p.prefix + option)
	}
	data, err := userfile.Read(filepath.Clean(path), userfile.Settings)
	return string(data), err
}
