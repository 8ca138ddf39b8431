package servecmd

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/base/logmsg"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// devLog formats the warnings and errors of dev's nodes like its events. It leaves out those that are
// the normal result of a fault, since an event reports the same.
type devLog struct {
	events   *devEvents
	noEvents bool // dev runs a command, and prints none
}

// expectedLogs are such messages.
var expectedLogs = []string{
	logmsg.SessionExpired, logmsg.ConnectionLost, logmsg.BulkConnectionLost, logmsg.BulkWatchesDropped,
	logmsg.EventAbandoned, logmsg.BrokerSilent, logmsg.RequestDropped, logmsg.UncleanElection,
	logmsg.RegistrationWaits, logmsg.LeaderNotAlive,
}

// isExpected reports whether a line is the normal result of a fault. It compares beginnings, because
// logging.Repeats appends the number of further lines to a message.
func isExpected(e *logrus.Entry) bool {
	if e.Message == logmsg.StateChangeFailed {
		failure := timeline.Failure{Error: fmt.Sprint(e.Data[logrus.ErrorKey])}
		return failure.NoCandidate() || failure.NoLiveReplica()
	}
	begins := func(message string) bool { return strings.HasPrefix(e.Message, message) }
	return begins(logmsg.StateChangeFailed) || slices.ContainsFunc(expectedLogs, begins)
}

func (l devLog) Format(e *logrus.Entry) ([]byte, error) {
	_, external := e.Data[cluster.ExternalField]
	if !external && isExpected(e) {
		return nil, nil
	}
	if strings.HasPrefix(e.Message, logmsg.LogTruncated) && !l.noEvents {
		return nil, nil
	}
	if request, ok := strings.CutPrefix(e.Message, logmsg.BrokerRefused); ok {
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
