package kerberos

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/security/jaas"
)

// config holds the values of krb5.conf in the order of the file. A key is the section, the
// enclosing blocks and the name, joined by newlines.
type config map[string][]string

func (c config) all(path ...string) []string { return c[strings.Join(path, "\n")] }

func (c config) first(path ...string) string { return cmp.Or(c.all(path...)...) }

// enabled reads a switch of [libdefaults] that is on by default.
func (c config) enabled(name string) bool {
	return !slices.Contains([]string{"false", "no", "n", "off", "nil", "0"}, strings.ToLower(c.first("libdefaults", name)))
}

// loadConfig reads the files that Java's flags or the environment name, or else the system's.
func loadConfig(javaFlags, system string) (config, error) {
	c := config{}
	realm, kdcs := jaas.Property(javaFlags, "java.security.krb5.realm"), jaas.Property(javaFlags, "java.security.krb5.kdc")
	if (realm == "") != (kdcs == "") {
		return nil, refused("set both or neither", "KAFKA_OPTS has only one of java.security.krb5.realm and java.security.krb5.kdc")
	}
	if realm != "" {
		return config{"libdefaults\ndefault_realm": {realm}, "realms\n" + realm + "\nkdc": splitKDCs.FindAllString(kdcs, -1)}, nil
	}
	if file := jaas.Property(javaFlags, "java.security.krb5.conf"); file != "" {
		return c, c.read(file, nil)
	}
	named := os.Getenv("KRB5_CONFIG")
	files := filepath.SplitList(cmp.Or(named, system))
	present := slices.DeleteFunc(slices.Clone(files), func(file string) bool {
		_, err := os.Stat(file)
		return errors.Is(err, fs.ErrNotExist)
	})
	if len(present) == 0 && named != "" {
		return nil, c.read(files[0], nil)
	}
	for _, file := range present {
		if err := c.read(file, nil); err != nil {
			return nil, err
		}
	}
	return c, nil
}

var (
	splitKDCs = regexp.MustCompile(`[^: ]+(:\d+\b)?`) // Java separates hosts by colons
	directive = regexp.MustCompile(`^(include|includedir)\s+([^=\s].*)$`)
	included  = regexp.MustCompile(`^([\w-]+|[^.].*\.conf)$`) // no backups or hidden files
	comment   = regexp.MustCompile(`(^|\s)[#;].*`)
)

// read adds a file. parents are the files that include it.
func (c config) read(file string, parents []string) error {
	if slices.Contains(parents, file) {
		return refused("remove that include line", "the Kerberos configuration %q includes itself", file)
	}
	text, err := readFile(file)
	if err != nil {
		return unreadableConfig(file, parents, err)
	}
	parents = append(parents, file)
	return c.parse(file, string(text), func(path string, directory bool) error {
		if !filepath.IsAbs(path) {
			path = filepath.Join(filepath.Dir(file), path)
		}
		if !directory {
			return c.read(path, parents)
		}
		entries, err := os.ReadDir(path)
		if err != nil {
			return unreadableConfig(path, parents, errors.Unwrap(err))
		}
		for _, entry := range entries {
			if included.MatchString(entry.Name()) && !entry.IsDir() {
				if err := c.read(filepath.Join(path, entry.Name()), parents); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

func unreadableConfig(path string, parents []string, err error) error {
	remedy := "name a readable krb5.conf in KRB5_CONFIG, or with -Djava.security.krb5.conf in KAFKA_OPTS"
	if len(parents) > 0 {
		remedy = "make it readable, or remove its include line from " + strconv.Quote(parents[len(parents)-1])
	}
	return refused(remedy, "cannot read the Kerberos configuration %q (%v)", path, err)
}

// parse adds the text of one file. Its errors quote no text, since the file may be a keytab.
func (c config) parse(file, text string, include func(path string, directory bool) error) error {
	if strings.Contains(text, "\x00") {
		return refused("name a krb5.conf that is saved as UTF-8", "the Kerberos configuration %q is binary or UTF-16", file)
	}
	var path []string // the section and the open blocks
	var last string   // the previous name, whose brace may be on the next line
	text = strings.NewReplacer("\ufeff", "", "\u00a0", " ", "\r\n", "\n", "\r", "\n").Replace(text)
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(comment.ReplaceAllString(line, ""))
		if m := directive.FindStringSubmatch(line); m != nil {
			if err := include(m[2], m[1] == "includedir"); err != nil {
				return err
			}
			continue
		}
		for line != "" {
			name, value, assigns := strings.Cut(line, "=")
			name, value = strings.Trim(name, "\"* \t"), strings.TrimSpace(value)
			switch {
			case line[0] == '[' && strings.Contains(line, "]") && len(path) <= 1:
				section, _, _ := strings.Cut(line[1:], "]")
				path, line = []string{strings.ToLower(strings.TrimSpace(section))}, ""
			case len(path) == 0: // MIT ignores what precedes the first section
				line = ""
			case line[0] == '{' && last != "" && len(path) < 16:
				path, last, line = append(path, last), "", strings.TrimSpace(line[1:])
			case line[0] == '}' && len(path) > 1:
				path, last, line = path[:len(path)-1], "", strings.TrimLeft(line[1:], "* \t")
			case assigns && name != "" && (value == "" || value[0] == '{'):
				last, line = name, value
			case assigns && name != "":
				last, line = "", ""
				if strings.HasSuffix(value, "}") && !strings.Contains(value, "{") { // R = { kdc = host }
					value, line = strings.TrimSpace(value[:len(value)-1]), "}"
				}
				key := strings.Join(path, "\n") + "\n" + name
				c[key] = append(c[key], strings.Trim(value, `"`))
			default:
				return refused("write [SECTION], NAME = VALUE or NAME = { … }, and close each block",
					"line %d of the Kerberos configuration %q is malformed", i+1, file)
			}
		}
	}
	return nil
}

// realmOf returns the realm that [domain_realm] gives to a host, or else the default realm.
func (c config) realmOf(host string) string {
	for host = strings.ToLower(host); host != ""; {
		if realm := c.first("domain_realm", host); realm != "" {
			return realm
		}
		if host[0] == '.' {
			host = host[1:]
		} else if dot := strings.IndexByte(host, '.'); dot > 0 {
			host = host[dot:]
		} else {
			break
		}
	}
	return c.first("libdefaults", "default_realm")
}

// aesTypes are the encryption types that we use, by preference: Java 8 lacks the last two.
var aesTypes = []int32{18, 17, 20, 19}

var aesNames = map[string][]int32{
	"default": aesTypes, "aes": aesTypes, "aes-sha1": {18, 17}, "aes-sha2": {20, 19},
	"aes256-cts-hmac-sha1-96": {18}, "aes256-cts": {18}, "aes256-sha1": {18},
	"aes128-cts-hmac-sha1-96": {17}, "aes128-cts": {17}, "aes128-sha1": {17},
	"aes256-cts-hmac-sha384-192": {20}, "aes256-sha2": {20},
	"aes128-cts-hmac-sha256-128": {19}, "aes128-sha2": {19},
}

// sessionTypes returns the AES types that the file allows for session keys. A file that allows
// none does not stop the login, since the KDC and the server may still agree to AES.
func (c config) sessionTypes() []int32 {
	list := cmp.Or(c.first("libdefaults", "default_tgs_enctypes"), c.first("libdefaults", "permitted_enctypes"))
	allowed := map[int32]bool{}
	for _, word := range strings.Fields(strings.ToLower(strings.ReplaceAll(list, ",", " "))) {
		for _, id := range aesNames[strings.TrimLeft(word, "+-")] {
			allowed[id] = word[0] != '-'
		}
	}
	if ids := slices.DeleteFunc(slices.Clone(aesTypes), func(id int32) bool { return !allowed[id] }); len(ids) > 0 {
		return ids
	}
	return aesTypes
}
