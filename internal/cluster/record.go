package cluster

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// recordFile records every event as JSON lines (docs/record.md).
type recordFile struct {
	file *recordWriter // nil: nothing is recorded
	run  string        // distinguishes this run's lines from those of other writers
}

// recordRows is how many routine rows of a kind an event lists; the rest are counted.
const recordRows = 1000

// openRecorder appends to a file; "" records nothing.
func openRecorder(path string, log logrus.FieldLogger) (*recordFile, error) {
	if path == "" {
		return &recordFile{}, nil
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, misconfigured(fmt.Errorf("--record: %w", err))
	}
	run := fmt.Sprintf("%012x", rand.Uint64()>>16)
	return &recordFile{file: newRecordWriter(f, endsMidLine(f), run, log.WithField("path", path)), run: run}, nil
}

// endsMidLine reports whether an earlier writer left half a line in f.
func endsMidLine(f *os.File) bool {
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return false
	}
	in, err := os.Open(f.Name())
	if err != nil {
		return false
	}
	defer in.Close()
	var last [1]byte
	_, err = in.ReadAt(last[:], info.Size()-1)
	return err == nil && last[0] != '\n'
}

// recordHeader is the first line of a controller's run.
type recordHeader struct {
	Form    int            `json:"record"`
	Run     string         `json:"run"`
	At      time.Time      `json:"at"`
	PID     int            `json:"pid"`
	Options map[string]any `json:"options"`
}

// newController is controller.New for a controller whose events go to the file and to decisions. Both are optional.
func (r *recordFile) newController(o controller.Options, store controller.Store, ch controller.Channels, timers controller.Timers,
	queue *controller.Queue, decisions controller.DecisionObserver, log logrus.FieldLogger) *controller.Controller {
	if r.file == nil && decisions == nil {
		return controller.New(o, store, ch, timers, queue, log)
	}
	ports := &causingPorts{Channels: ch, timers: timers, queue: queue, seq: 1}
	c := controller.New(o, store, ports, ports, ports, log)
	c.AddDecisionObserver(ports)
	if decisions != nil {
		c.AddDecisionObserver(withCauses{decisions})
	}
	if r.file == nil {
		return c
	}
	r.putLine(recordHeader{Form: 2, Run: r.run, At: o.Now(), PID: os.Getpid(),
		Options: map[string]any{"id": o.ID, "version": o.Version.String(), "unclean": o.UncleanElection}})
	c.SetRecordLimit(recordRows)
	c.SetRecorder(func(rec controller.Record) {
		if rec.Cause == nil {
			rec.Cause = processCause(rec.Event)
		}
		r.putEvent(rec)
	})
	return c
}

// putLine queues v, which is small, as one line.
func (r *recordFile) putLine(v any) {
	line, err := json.Marshal(v)
	r.file.put(len(line)+rowWeight, func(emit func([]byte) error) error {
		if err != nil {
			return err
		}
		return emit(line)
	})
}

// putEvent queues a record, to be encoded off the loop.
func (r *recordFile) putEvent(rec controller.Record) {
	weight := recordWeight(rec) + freezeAbout(&rec.About)
	for i := range rec.Together {
		weight += rowWeight + freezeAbout(&rec.Together[i].About)
	}
	r.file.put(weight, recordLine{Record: rec, Run: r.run}.encode)
}

// freezeAbout encodes an event's content in place, since its memory belongs to
// the event's sender, and returns the size.
func freezeAbout(about *any) int {
	if *about == nil {
		return 0
	}
	data, err := json.Marshal(*about)
	if err == nil { // otherwise the writer meets the error again, and reports it
		*about = json.RawMessage(data)
	}
	return len(data)
}

// recordedISR is a confirmed change of an ISR as its leader saw it.
type recordedISR struct {
	Time      time.Time        `json:"time"`
	Event     string           `json:"event"` // IsrChange
	Broker    kafka.BrokerID   `json:"broker"`
	Topic     string           `json:"topic"`
	Partition int32            `json:"partition"`
	From      []kafka.BrokerID `json:"from"`
	To        []kafka.BrokerID `json:"to"`
	Cause     string           `json:"cause"`
	Run       string           `json:"run"`
}

// isrChanged returns a callback that records ISR changes and then calls next, which may be nil.
func (r *recordFile) isrChanged(self kafka.BrokerID, next func(kafka.TopicPartition, brokers.ISRChange)) func(kafka.TopicPartition, brokers.ISRChange) {
	if r.file == nil {
		return next
	}
	return func(tp kafka.TopicPartition, c brokers.ISRChange) {
		r.putLine(recordedISR{Time: time.UnixMilli(c.At), Event: "IsrChange", Broker: self, Topic: tp.Topic, Partition: tp.Partition,
			From: c.From, To: c.To, Cause: c.Cause, Run: r.run})
		if next != nil {
			next(tp, c)
		}
	}
}

func (r *recordFile) close() {
	if r.file != nil {
		r.file.close(closeTimeout)
	}
}
