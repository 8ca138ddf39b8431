package readiness

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
)

const maxDepth = 3 // as in HOST/etc/kafka/server.properties

// serverKeys tell a server's file from the others in its directory.
var serverKeys = []string{keyRoles, keyBrokerID, keyNodeID, keyLogDirs}

var errNoServer = errors.New("not the properties file of a Kafka broker or controller; give the file that kafka-server-start.sh is started with")

// ReadFiles reads the properties files of servers. Of a directory it takes the
// *.properties that configure a server, and returns the others as skipped. It
// searches subdirectories only if there is none: Kafka keeps samples in config/kraft.
func ReadFiles(paths ...string) (files []*File, skipped []string, err error) {
	var s search
	for _, path := range paths {
		before := len(s.files)
		if info, statErr := os.Stat(path); statErr != nil || !info.IsDir() {
			err = s.addFile(path)
		} else if err = s.addDir(path, 0); err == nil && len(s.files) == before {
			err = fmt.Errorf("%s has no *.properties of a Kafka broker or controller; name the file itself", path)
		}
		if err != nil {
			return nil, nil, err
		}
	}
	for _, f := range s.files {
		if !slices.ContainsFunc(files, func(other *File) bool { return os.SameFile(f.info, other.info) }) {
			files = append(files, f)
		}
	}
	return files, slicesx.SortedSet(s.skipped), nil
}

type search struct {
	files   []*File
	skipped []string
}

func (s *search) addDir(dir string, depth int) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("%w; name a directory that you may read", err)
	}
	before := len(s.files)
	var subdirs []string
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		switch info, err := os.Stat(path); {
		case strings.HasPrefix(e.Name(), "."), e.Name() == "lost+found":
		case err == nil && info.IsDir():
			subdirs = append(subdirs, path)
		case !strings.EqualFold(filepath.Ext(path), ".properties"), err == nil && !info.Mode().IsRegular():
		default:
			if err := s.addFile(path); errors.Is(err, errNoServer) {
				s.skipped = append(s.skipped, path)
			} else if err != nil {
				return err
			}
		}
	}
	if len(s.files) > before || depth == maxDepth {
		return nil
	}
	for _, subdir := range subdirs {
		if err := s.addDir(subdir, depth+1); err != nil {
			return err
		}
	}
	return nil
}

func (s *search) addFile(path string) error {
	f, err := readFile(path)
	if err != nil {
		return err
	}
	// Old clients have zookeeper.connect too.
	client := f.has("group.id") || f.has("bootstrap.servers")
	if filepath.Base(path) == propfile.MetaFileName || !slices.ContainsFunc(serverKeys, f.has) && (client || !f.has(keyZooKeeper)) {
		return fmt.Errorf("%s is %w", path, errNoServer)
	}
	s.files = append(s.files, f)
	return nil
}

func readFile(path string) (*File, error) {
	data, err := userfile.Read(path, userfile.Settings)
	if errors.As(err, new(*userfile.TooLargeError)) {
		return nil, fmt.Errorf("%s is larger than %d MiB: %w", path, userfile.Settings>>20, errNoServer)
	} else if err != nil {
		return nil, fmt.Errorf("%w; name a properties file that you may read", err)
	}
	text := propfile.Text(data)
	if bytes.ContainsRune(text, 0) {
		return nil, fmt.Errorf("%s is binary: %w", path, errNoServer)
	}
	f := &File{Path: path, Data: data}
	if f.Keys, err = propfile.Parse(data); err != nil {
		if !slices.ContainsFunc(append(serverKeys, keyZooKeeper), func(key string) bool { return bytes.Contains(text, []byte(key)) }) {
			return nil, fmt.Errorf("%s is %w", path, errNoServer)
		}
		return nil, fmt.Errorf("%s: %w; correct that line", path, err)
	}
	if rest, marked := bytes.CutPrefix(data, []byte("\uFEFF")); !bytes.Equal(rest, text) {
		f.misread = "the file is in UTF-16, so Kafka finds none of its keys"
	} else if rest = bytes.TrimLeft(rest, " \t"); marked && bytes.IndexAny(rest, "#!\r\n") != 0 {
		f.misread = "the file begins with a byte order mark, so Kafka misses the key on its first line"
	}
	f.info, err = os.Stat(path)
	return f, err
}
