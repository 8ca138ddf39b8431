package cluster

import (
	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller"
)

// Recorder records a controller that runs outside this package, such as that of a rehearsal.
type Recorder struct{ file *recordFile }

// OpenRecorder appends to the file at path, and logs failures to write it.
func OpenRecorder(path string, log logrus.FieldLogger) (Recorder, error) {
	file, err := openRecorder(path, 0, log)
	return Recorder{file}, err
}

// NewController is controller.New for a controller whose events are recorded.
func (r Recorder) NewController(o controller.Options, store controller.Store, ch controller.Channels, timers controller.Timers,
	queue *controller.Queue, log logrus.FieldLogger) *controller.Controller {
	return r.file.newController(o, store, ch, timers, queue, nil, log)
}

// Close writes the remaining events and closes the file.
func (r Recorder) Close() { r.file.close() }
