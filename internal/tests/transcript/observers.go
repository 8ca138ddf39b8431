package transcript

import (
	"io"
	"reflect"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
)

// Func returns a function that calls f and transcribes its arguments and results, or nil if f is nil.
func Func[F any](name string, f F) F {
	return wrapFunc(name, reflect.ValueOf(f)).Interface().(F)
}

func wrapFunc(name string, f reflect.Value) reflect.Value {
	if f.IsNil() {
		return f
	}
	return reflect.MakeFunc(f.Type(), func(args []reflect.Value) []reflect.Value {
		results := f.Call(args)
		var values []any
		for _, v := range append(args, results...) {
			values = append(values, v.Interface())
		}
		Line(name, values...)
		return results
	})
}

// Batch transcribes the events that a controller is about to handle, and changes them so that their replies are
// transcribed too.
func Batch(batch []events.Event) {
	Line("handle", batch)
	for i, ev := range batch {
		ev, why := cause.Unwrap(ev)
		if reflect.TypeOf(ev).Kind() != reflect.Struct {
			continue
		}
		changed := reflect.New(reflect.TypeOf(ev)).Elem()
		reply := changed.FieldByName("Reply")
		if !reply.IsValid() {
			continue
		}
		changed.Set(reflect.ValueOf(ev))
		reply.Set(wrapFunc("reply to "+ev.Name(), reflect.ValueOf(reply.Interface())))
		batch[i] = changed.Interface().(events.Event)
		if why != nil {
			batch[i] = cause.Wrap(batch[i], *why)
		}
	}
}

// Observer is a controller.DecisionObserver.
type Observer[Decision, Record any] struct {
	// AfterEvent transcribes the controller's figures.
	AfterEvent func()
}

func (Observer[Decision, Record]) Decided(d Decision) { Line("decided", d) }

func (o Observer[Decision, Record]) Handled(r Record) {
	Line("record", r)
	o.AfterEvent()
}

// Log returns a logger that transcribes each line and passes it on to log. Its level is at least that of Mode.
func Log(log logrus.FieldLogger) logrus.FieldLogger {
	original := log.WithFields(nil)
	level := logrus.DebugLevel
	switch Mode {
	case Limited:
		level = logrus.TraceLevel
	case Bare:
		level = logrus.InfoLevel
	}
	return &logrus.Logger{Out: io.Discard, Formatter: logLines{original}, Level: max(level, original.Logger.GetLevel())}
}

// logLines is a formatter, not a hook, so that no text is formatted in vain.
type logLines struct{ original *logrus.Entry }

func (l logLines) Format(e *logrus.Entry) ([]byte, error) {
	Line("log", e.Level.String(), e.Message, e.Data)
	if l.original.Logger.IsLevelEnabled(e.Level) {
		l.original.WithFields(e.Data).Log(e.Level, e.Message)
	}
	return nil, nil
}
