package cluster

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// recordFile has the story of every event, one JSON object a line.
type recordFile struct {
	file *os.File
	run  string // tells our lines from those of other writers
	log  logrus.FieldLogger
	mu   sync.Mutex
	sick bool // writing failed: said once, then left alone
}

// openRecorder appends to a file; "" records nothing.
func openRecorder(path string, log logrus.FieldLogger) (*recordFile, error) {
	if path == "" {
		return &recordFile{}, nil
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, misconfigured(fmt.Errorf("--record: %w", err))
	}
	return &recordFile{file: f, log: log, run: fmt.Sprintf("%012x", rand.Uint64()>>16)}, nil
}

// recordHeader is the first line of a controller's run.
type recordHeader struct {
	Form    int            `json:"record"`
	Run     string         `json:"run"`
	At      time.Time      `json:"at"`
	PID     int            `json:"pid"`
	Options map[string]any `json:"options"`
}

// recordLine is an event in the file. Every line names its run, since several
// processes may append at the same time.
type recordLine struct {
	controller.Record
	Run string `json:"run"`
}

// newController is controller.New for a controller whose events go to the file, if there is one.
func (r *recordFile) newController(o controller.Options, store controller.Store, ch controller.Channels, timers controller.Timers,
	queue *controller.Queue, log logrus.FieldLogger) *controller.Controller {
	if r.file == nil {
		return controller.New(o, store, ch, timers, queue, log)
	}
	r.putLine(recordHeader{Form: 2, Run: r.run, At: o.Now(), PID: os.Getpid(),
		Options: map[string]any{"id": o.ID, "version": o.Version.String(), "unclean": o.UncleanElection}})
	ports := &causingPorts{Channels: ch, timers: timers, queue: queue, seq: 1}
	c := controller.New(o, store, ports, ports, ports, log)
	c.SetRecorder(func(rec controller.Record) {
		ports.seq = rec.Seq + 1
		if rec.Cause == nil {
			rec.Cause = processCause(rec.Event)
		}
		r.putLine(recordLine{Record: rec, Run: r.run})
	})
	return c
}

// putLine appends v as one line.
func (r *recordFile) putLine(v any) {
	line, err := json.Marshal(v)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		_, err = r.file.Write(append(line, '\n'))
	}
	if err != nil && !r.sick {
		r.sick = true
		r.log.WithError(err).Error("events are no longer recorded")
	}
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

// isrChanged gives what tells a broker's changes to the file, and to next; either
// may be missing.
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
	if r.file == nil {
		return
	}
	if err := r.file.Close(); err != nil {
		r.log.WithError(fmt.Errorf("close %s: %w", r.file.Name(), err)).Error("the last records may be lost")
	}
}
