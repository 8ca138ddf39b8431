package readiness

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// addRunning turns the static settings that brokers have described into files. A file that the
// user gave takes precedence, because the broker is about to be restarted with it.
func (l *look) addRunning(answers *brokermeta.Cluster) {
	l.servers = slices.Clone(l.Files)
	if answers == nil {
		return
	}
	for _, b := range answers.Brokers {
		if !b.Settings.Known {
			continue
		}
		f := runningFile(&b)
		l.running = append(l.running, f)
		if brokerFile(l.Files, b.ID) == nil {
			l.servers = append(l.servers, f)
		}
	}
}

func runningFile(b *brokermeta.Broker) *File {
	f := &File{Path: fmt.Sprint("broker ", b.ID), Keys: map[string]string{}, asked: true}
	for key, s := range b.Settings.Value {
		if s.Static != nil {
			s = *s.Static
		}
		switch {
		case s.Source != brokermeta.FromFile && (key != keyVersion || s.Value == ""): // that default depends on the release
		case s.Hidden:
			f.Keys[key] = "${hidden}"
		default:
			f.Keys[key] = s.Value
		}
	}
	f.Keys[keyNodeID] = fmt.Sprint(b.ID)
	if f.get(keyBrokerID) != f.get(keyNodeID) { // the id is generated
		delete(f.Keys, keyBrokerID)
	}
	return f
}

// brokerFile returns the first of the files that is of the given broker, or nil.
func brokerFile(files []*File, id kafka.BrokerID) *File {
	if i := slices.IndexFunc(files, func(f *File) bool { return f.Role() != Controller && f.is(id) }); i >= 0 {
		return files[i]
	}
	return nil
}
