package zkserver

import (
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/internal/security/tlsconn"
)

// ZooCfg is a zoo.cfg together with the settings of Java's flags.
type ZooCfg struct {
	Options    Options
	ClientAddr string      // HOST:PORT of the plain port; "": none
	SecureAddr string      // HOST:PORT of the TLS port; "": none
	TLS        *tls.Config // of the TLS port
	Warnings   []string    // what has no effect here, and why
}

// settings holds configuration keys by source. take removes a key, so those that remain
// are unknown.
type settings struct {
	path  string
	file  map[string]string // the lines of zoo.cfg
	flags map[string]string // -Dzookeeper.KEY=VALUE
	java  map[string]string // other -DKEY=VALUE; most are settings of other libraries
	err   error

	decoder  StoreDecoder
	warnings []string
}

// ParseZooCfg reads a zoo.cfg and the -D settings in jvmflags; as in Apache's server the
// file wins. Keys without effect produce one warning, but unsupported keys about data
// location or access are errors. Unusable TLS keys produce a warning, and that port stays
// closed. Key and trust stores must be unencrypted PEM.
func ParseZooCfg(path, jvmflags string) (*ZooCfg, error) { return ParseZooCfgWith(path, jvmflags, nil) }

// ParseZooCfgWith is like ParseZooCfg, and reads other stores with decoder.
func ParseZooCfgWith(path, jvmflags string, decoder StoreDecoder) (*ZooCfg, error) {
	file, err := readProperties(path)
	if err != nil {
		return nil, fmt.Errorf("read the server's configuration: %w", err)
	}
	s := settings{path: path, decoder: decoder, file: file, flags: map[string]string{}, java: map[string]string{}}
	for flag := range strings.FieldsSeq(jvmflags) {
		def, ok := strings.CutPrefix(flag, "-D")
		if !ok {
			continue // an option of the JVM itself
		}
		name, value, _ := strings.Cut(def, "=")
		if key, ours := strings.CutPrefix(name, "zookeeper."); ours {
			s.flags[key] = value
		} else {
			s.java[name] = value
		}
	}
	return s.config()
}

// readProperties reads a file as Java does: as Latin-1, and with nothing expanded.
func readProperties(path string) (map[string]string, error) {
	text, err := userfile.Read(path, userfile.Settings)
	if err != nil {
		return nil, err
	}
	out, err := propfile.Parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s is not a Java properties file: %w", path, err)
	}
	if err := refuseUnescapedFolders(text); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	for key, value := range out {
		out[key] = propfile.Trim(value)
	}
	return out, nil
}

// config turns settings into options.
func (s *settings) config() (*ZooCfg, error) {
	if err := s.nearMisses(); err != nil {
		return nil, fmt.Errorf("%s: %w", s.path, err)
	}
	cfg := &ZooCfg{}
	o := &cfg.Options
	s.options(o)
	host, port := s.take("clientPortAddress"), s.number("clientPort", 0)
	secureHost, securePort := s.take("secureClientPortAddress"), s.number("secureClientPort", 0)
	if s.err != nil {
		return nil, s.err
	}
	member, err := s.servers()
	if err != nil {
		return nil, err
	}
	if port == 0 && member != "" { // a server.N line may have the client port after a semicolon
		if host, port, err = clientOf(member); err != nil {
			return nil, fmt.Errorf("%s: %w", s.path, err)
		}
	}
	if err := s.folders(o); err != nil {
		return nil, err
	}
	if port != 0 {
		o.ClientPort = port
		cfg.ClientAddr = net.JoinHostPort(host, strconv.Itoa(port))
	}
	if securePort != 0 { // otherwise the ssl.* keys remain, and are reported
		if conf, err := s.tls(); err != nil {
			cfg.Warnings = append(cfg.Warnings, fmt.Sprintf("the secure client port %d stays closed: %v", securePort, err))
		} else {
			o.SecureClientPort = securePort
			cfg.SecureAddr, cfg.TLS = net.JoinHostPort(secureHost, strconv.Itoa(securePort)), conf
			if err := tlsconn.CheckServer(conf, ""); err != nil {
				cfg.Warnings = append(cfg.Warnings, fmt.Sprintf("clients will refuse the certificate in ssl.keyStore.location: %v", err))
			}
		}
	}
	switch {
	case cfg.ClientAddr == "" && securePort == 0:
		return nil, errors.New("neither clientPort nor secureClientPort is set: write clientPort=2181")
	case cfg.ClientAddr == "" && cfg.SecureAddr == "":
		return nil, fmt.Errorf("no port would be open: %s; correct that, or write clientPort=2181", cfg.Warnings[0])
	}
	if err := s.access(o); err != nil {
		return nil, err
	}
	cfg.Warnings = append(cfg.Warnings, s.warnings...)
	if left := s.withoutEffect(); left != "" {
		cfg.Warnings = append(cfg.Warnings, left)
	}
	if _, err := o.withDefaults(); err != nil {
		return nil, err
	}
	return cfg, nil
}

// options reads the keys that say how the server works.
func (s *settings) options(o *Options) {
	o.DataDir, o.LogDir = s.take("dataDir"), s.take("dataLogDir")
	o.TickTime = s.millis("tickTime")
	o.MinSessionTimeout, o.MaxSessionTimeout = max(0, s.millis("minSessionTimeout")), max(0, s.millis("maxSessionTimeout"))
	o.MaxClientCnxns = s.number("maxClientCnxns", 60)
	if words := s.take("4lw.commands.whitelist"); words != "" {
		for w := range strings.SplitSeq(words, ",") {
			o.FourLetterWords = append(o.FourLetterWords, strings.TrimSpace(w))
		}
	}
	// Apache parses each of these differently. An unexpected value must not turn off forceSync.
	o.ExtendedTypes = strings.EqualFold(s.take("extendedTypesEnabled"), "true")
	o.Reconfig = s.boolean("reconfigEnabled", false)
	o.NoForceSync = s.take("forceSync") == "no"
	o.SnapCount = s.decode("snapCount")
	o.PurgeRetain = max(3, s.number("autopurge.snapRetainCount", 3))
	o.PurgeInterval = time.Duration(s.number("autopurge.purgeInterval", 0)) * time.Hour
	o.MaxBuffer = s.javaNumber("jute.maxbuffer")
	o.ContainerCheck = time.Duration(s.javaNumber("znode.container.checkIntervalMs")) * time.Millisecond
}

// folders refuses a configuration that does not say where the data are.
func (s *settings) folders(o *Options) error {
	if o.DataDir == "" {
		hint := ""
		for _, key := range slices.Sorted(maps.Keys(s.file)) {
			if strings.EqualFold(key, "dataDir") {
				hint = fmt.Sprintf(" (it is written with a capital D, and not %s)", key)
			}
		}
		return fmt.Errorf("%s: dataDir is not set%s: write dataDir=FOLDER, where the znodes are kept; a server in memory has no zoo.cfg: zkcontroller zookeeper --listen PORT", s.path, hint)
	}
	if strings.EqualFold(s.take("datadir.autocreate"), "false") {
		for _, dir := range []string{o.DataDir, o.LogDir} {
			if dir == "" {
				continue
			}
			if _, err := os.Stat(filepath.Join(dir, "version-2")); err != nil {
				return fmt.Errorf("datadir.autocreate is false, and the data is missing: %w; correct the path, or create the folder", err)
			}
		}
	}
	return nil
}

// take removes a key and returns its value, or "". The file wins over the flags.
func (s *settings) take(key string) string {
	v, ok := s.file[key]
	if !ok {
		v = s.flags[key]
	}
	delete(s.file, key)
	delete(s.flags, key)
	return v
}

// has reports whether a key is set, even without a value.
func (s *settings) has(key string) bool {
	_, file := s.file[key]
	_, flag := s.flags[key]
	return file || flag
}

func (s *settings) fail(key, value, want string) {
	if s.err == nil {
		s.err = fmt.Errorf("%s: %s is %q: it must be %s", s.path, key, value, want)
	}
}

// number returns a key's decimal value, or def if it is not set.
func (s *settings) number(key string, def int) int {
	if !s.has(key) {
		return def
	}
	return s.integer(key, s.take(key), 10)
}

// decode returns a key's value, or 0. Like Java's Integer.decode it accepts hexadecimal and octal.
func (s *settings) decode(key string) int {
	if !s.has(key) {
		return 0
	}
	return s.integer(key, s.take(key), 0)
}

// javaNumber is decode for a key that Apache reads only as -DKEY=VALUE. Elsewhere
// it works here too, with a warning: what relies on it would fail there.
func (s *settings) javaNumber(key string) int {
	if s.has(key) {
		s.warnings = append(s.warnings, fmt.Sprintf("%s: Apache ZooKeeper ignores %s in this place: give it as -D%[2]s in SERVER_JVMFLAGS", s.path, key))
	}
	n := s.decode(key)
	if v, ok := s.java[key]; ok {
		return s.integer(key, v, 0)
	}
	return n
}

func (s *settings) integer(key, v string, base int) int {
	n, err := strconv.ParseInt(v, base, 32)
	if err != nil {
		s.fail(key, v, "a whole number")
	}
	return int(n)
}

func (s *settings) millis(key string) time.Duration {
	return time.Duration(s.number(key, 0)) * time.Millisecond
}

// enabled reports whether a key that switches a protection on is true. Apache takes a value
// such as yes for false, and so leaves the protection off; here that is an error.
func (s *settings) enabled(key string) (bool, error) {
	v := s.take(key)
	if v != "" && !strings.EqualFold(v, "true") && !strings.EqualFold(v, "false") {
		return false, fmt.Errorf("%s is %q, which Apache ZooKeeper takes for false: write true or false, without quotes or a comment", key, v)
	}
	return strings.EqualFold(v, "true"), nil
}

func (s *settings) boolean(key string, def bool) bool {
	if !s.has(key) {
		return def
	}
	v := s.take(key)
	if !strings.EqualFold(v, "true") && !strings.EqualFold(v, "false") {
		s.fail(key, v, "true or false")
	}
	return strings.EqualFold(v, "true")
}
