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

	asked   bool   // it stands for the settings that a running broker has described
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

// isKRaftBroker is false for a file whose process.roles is misspelled, which may be a controller's.
func (f *File) isKRaftBroker() bool { return f.get(keyRoles) == "broker" }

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

// forListener returns the value that a key has for one listener.
func (f *File) forListener(listener, key string) string {
	return cmp.Or(f.get(listenerKey(listener, key)), f.get(key))
}

func listenerKey(listener, key string) string {
	return "listener.name." + strings.ToLower(listener) + "." + key
}

func isPlaceholder(value string) bool { return strings.Contains(value, "${") }

// files returns the files of a role in which the given keys can be judged. It
// records omissions for the others, and for servers that have no file.
func (l *look) files(role Role, keys ...string) []*File {
	if role != KRaftBroker {
		l.omitServersWithout(role == Controller)
	}
	return where(l.servers, func(f *File) bool { return f.Role() == role && l.knows(f, keys...) })
}

// knows reports whether a file shows the values of the keys, and records an omission if not.
func (l *look) knows(f *File, keys ...string) bool {
	i := slices.IndexFunc(keys, func(key string) bool { return isPlaceholder(f.get(key)) })
	switch {
	case i < 0:
	case f.asked:
		l.omit("brokers do not reveal %s; give --server-properties", keys[i])
	default:
		l.omit("%s is a ${placeholder}; give files with the value filled in", keys[i])
	}
	return i < 0
}

// brokerFiles returns the files of brokers in any mode.
func (l *look) brokerFiles(keys ...string) []*File {
	return append(l.files(Broker, keys...), l.files(KRaftBroker, keys...)...)
}

func (l *look) kraftFiles(keys ...string) []*File {
	return append(l.files(Controller, keys...), l.files(KRaftBroker, keys...)...)
}

func (l *look) allFiles(keys ...string) []*File {
	return append(l.files(Broker, keys...), l.kraftFiles(keys...)...)
}

func (l *look) omitServersWithout(controllers bool) {
	var ids []kafka.BrokerID
	role, flag := Broker, "--server-properties"
	if controllers {
		role, flag = Controller, "--controller-properties"
		for _, f := range l.servers {
			ids = append(ids, f.voters()...)
		}
	} else {
		for _, b := range l.c.Brokers {
			ids = append(ids, b.ID)
		}
	}
	files := where(l.servers, func(f *File) bool { return (f.Role() == Controller) == controllers })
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
