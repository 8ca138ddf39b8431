package readiness

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Keys that several rules read.
const (
	keyRoles     = "process.roles"
	keyBrokerID  = "broker.id"
	keyNodeID    = "node.id"
	keyZooKeeper = "zookeeper.connect"
	keyMigration = "zookeeper.metadata.migration.enable"
	keyVersion   = "inter.broker.protocol.version"
	keyVoters    = "controller.quorum.voters"
	keyLogDirs   = "log.dirs"
	keyLogDir    = "log.dir"
)

// File is the properties file of a server.
type File struct {
	Path string
	Keys map[string]string // secrets included
	Data []byte            // as it was read

	misread string // how Kafka reads it differently, or ""
	info    os.FileInfo
}

// Role is the kind of server that a file configures.
type Role string

const (
	Broker      Role = "broker"       // in ZooKeeper mode, migrating or not
	KRaftBroker Role = "kraft-broker" // as it is restarted during dual write
	Controller  Role = "controller"
)

// Role returns what process.roles makes of the server.
func (f *File) Role() Role {
	switch roles := f.list(keyRoles); {
	case slices.Contains(roles, "controller"):
		return Controller
	case len(roles) > 0:
		return KRaftBroker
	}
	return Broker
}

func (f *File) has(key string) bool {
	_, ok := f.Keys[key]
	return ok
}

func (f *File) get(key string) string    { return strings.TrimSpace(f.Keys[key]) }
func (f *File) enabled(key string) bool  { return strings.EqualFold(f.get(key), "true") }
func (f *File) list(key string) []string { return f.split(key, ",") }

func (f *File) split(key, separator string) (items []string) {
	for item := range strings.SplitSeq(f.get(key), separator) {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

func parseID(text string) (kafka.BrokerID, bool) {
	n, err := strconv.ParseInt(text, 10, 32)
	return kafka.BrokerID(n), err == nil && n >= 0
}

// ID returns node.id or its synonym broker.id.
func (f *File) ID() (kafka.BrokerID, bool) {
	return parseID(cmp.Or(f.get(keyNodeID), f.get(keyBrokerID)))
}

func (f *File) is(id kafka.BrokerID) bool {
	own, ok := f.ID()
	return ok && own == id
}

func (f *File) voters() (ids []kafka.BrokerID) {
	for _, voter := range f.list(keyVoters) {
		text, _, _ := strings.Cut(voter, "@")
		if id, ok := parseID(text); ok {
			ids = append(ids, id)
		}
	}
	return ids
}

// files returns the files of a role in which the given keys can be judged. It
// records omissions for the others, and for servers that have no file.
func (l *look) files(role Role, keys ...string) []*File {
	files := where(l.Files, func(f *File) bool { return f.Role() == role })
	if role != KRaftBroker {
		l.omitServersWithout(files, role)
	}
	return where(files, func(f *File) bool {
		i := slices.IndexFunc(keys, func(key string) bool { return strings.Contains(f.get(key), "${") })
		if i >= 0 {
			l.omit("%s is a ${placeholder}; give files with the value filled in", keys[i])
		}
		return i < 0
	})
}

func (l *look) kraftFiles(keys ...string) []*File {
	return append(l.files(Controller, keys...), l.files(KRaftBroker, keys...)...)
}

func (l *look) allFiles(keys ...string) []*File {
	return append(l.files(Broker, keys...), l.kraftFiles(keys...)...)
}

func (l *look) omitServersWithout(files []*File, role Role) {
	var ids []kafka.BrokerID
	flag := "--server-properties"
	if role == Controller {
		flag = "--controller-properties"
		for _, f := range l.Files {
			ids = append(ids, f.voters()...)
		}
	} else {
		for _, b := range l.c.Brokers {
			ids = append(ids, b.ID)
		}
	}
	var missing []string
	for _, id := range slicesx.SortedSet(ids) {
		if !slices.ContainsFunc(files, func(f *File) bool { return f.is(id) }) {
			missing = append(missing, fmt.Sprint(id))
		}
	}
	if len(files) == 0 {
		l.omit("no file of a %s; give %s", role, flag)
	} else if missing != nil {
		l.omit("no file of %s %s; give it to %s", role, humanize.List(missing), flag)
	}
}

// addFaults adds one finding for all files with the same fault. judge returns "" for none.
func (l *look) addFaults(files []*File, judge func(*File) (fault, remedy string)) {
	type verdict struct{ fault, remedy string }
	var order []verdict
	about := map[verdict][]string{}
	for _, f := range files {
		var v verdict
		if v.fault, v.remedy = judge(f); v.fault != "" && about[v] == nil {
			order = append(order, v)
		}
		about[v] = append(about[v], f.Path)
	}
	for _, v := range order {
		l.addAll(about[v], "%s", v.fault).advise("", v.remedy)
	}
}

func where(files []*File, match func(*File) bool) []*File {
	return slices.DeleteFunc(slices.Clone(files), func(f *File) bool { return !match(f) })
}

func paths(files []*File) (all []string) {
	for _, f := range files {
		all = append(all, f.Path)
	}
	return all
}
