package servecmd

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// devLog formats the warnings and errors of dev's nodes like its events. It leaves out those that are
// the normal result of a fault, since an event reports the same.
type devLog struct {
	events   *devEvents
	noEvents bool // dev runs a command, and prints none
}

// expectedLogs are the beginnings of such messages, each followed by a part of its error if that matters.
var expectedLogs = []struct{ message, err string }{
	{"ZooKeeper session expired", ""},
	{"event abandoned: the ZooKeeper session has ended", ""},
	{"connection to ZooKeeper lost", ""},
	{"bulk connection to ZooKeeper", ""},
	{"registration failed; retrying until the old session has ended", ""},
	{"broker does not answer; the request is sent again", ""},
	{"request dropped: the broker has no channel", ""},
	{"cannot follow a leader that is not alive", ""},
	{"unclean leader election:", ""},
	{"state change failed", "can be elected"},
	{"state change failed", "none of the replicas"},
	{"state change failed: ", ""}, // the number of further ones
}

// truncatedLog is left out like those, but only if dev prints the event that reports it.
const truncatedLog = "log truncated below its high watermark"

func (l devLog) Format(e *logrus.Entry) ([]byte, error) {
	_, external := e.Data[cluster.ExternalField]
	for _, expected := range expectedLogs {
		if !external && strings.HasPrefix(e.Message, expected.message) && strings.Contains(fmt.Sprint(e.Data[logrus.ErrorKey]), expected.err) {
			return nil, nil
		}
	}
	if strings.HasPrefix(e.Message, truncatedLog) && !l.noEvents {
		return nil, nil
	}
	if request, ok := strings.CutPrefix(e.Message, "broker refused "); ok {
		if id, ok := e.Data["broker"].(kafka.BrokerID); ok && l.events.Refuses(id) {
			l.events.Put("fault", "broker %v refused %s (%v)", e.Data["broker"], request, e.Data[logrus.ErrorKey])
			return nil, nil
		}
	}
	if _, told := e.Data[logging.OutcomeField]; told && !external && !l.noEvents && l.events.printed.Load() {
		return nil, nil // its event has it as a sentence
	}
	var fields []string
	for _, key := range slices.Sorted(maps.Keys(e.Data)) {
		fields = append(fields, fmt.Sprintf("%s=%v", key, e.Data[key]))
	}
	line := e.Level.String() + ": " + e.Message
	if len(fields) > 0 {
		line += " (" + strings.Join(fields, ", ") + ")"
	}
	return []byte(timedLine(e.Time, line)), nil
}

func timedLine(at time.Time, text string) string {
	return at.Format(time.TimeOnly) + "  " + report.Printable(text) + "\n"
}

// warningHook keeps the messages of a logger's warnings.
type warningHook struct{ messages []string }

func (*warningHook) Levels() []logrus.Level { return []logrus.Level{logrus.WarnLevel} }

func (h *warningHook) Fire(e *logrus.Entry) error {
	h.messages = append(h.messages, e.Message)
	return nil
}

// collectWarnings keeps what one goroutine warns of, until the result is called.
func collectWarnings(log *logrus.Logger) (stop func() []string) {
	h := &warningHook{}
	before := log.ReplaceHooks(logrus.LevelHooks{logrus.WarnLevel: {h}})
	return func() []string {
		log.ReplaceHooks(before)
		return h.messages
	}
}
