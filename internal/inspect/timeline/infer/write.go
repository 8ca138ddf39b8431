package infer

import (
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/listeners"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The operations of a Write, by their names in record files.
const (
	Create = "create"
	Set    = "set"
	Delete = "delete"
)

// Write is a change of one znode.
type Write struct {
	Op, Path string
	Data     []byte
	Version  int32
	Expired  bool // deleted with its session
	At       Stamp
}

// Stamp is when something happened, or zero if that is unknown.
type Stamp struct{ Zxid, Millis int64 }

// Trigger is something that makes a controller act. The zero value is an unknown cause.
type Trigger struct {
	Event, Text  string
	Summary      string // see timeline.Event
	Notice, Path string // of the watch, if there is one
	At           Stamp
}

// Fires returns the trigger for a write that fires a watch on path.
func (w Write) Fires(kind zkpaths.NoticeType, path, format string, args ...any) Trigger {
	t := Trigger{Text: fmt.Sprintf(format, args...), Notice: cause.NoticeName(kind), Path: path, At: w.At}
	if ev, ok := listeners.Event(zkpaths.Notice{Type: kind, Path: path}); ok {
		t.Event = ev.Name()
	}
	return t
}
