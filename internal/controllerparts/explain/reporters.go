package explain

import (
	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
)

// Reporters has the dependencies that only report what the controller does. Each part embeds it in its Deps, whose other
// fields are then what the part decides by, or can change.
type Reporters struct {
	Log       logrus.FieldLogger
	Repeats   *logging.Repeats          // limits the lines that one event would log for many partitions
	Problems  *problem.Reporter         // what is refused, ignored or waited for
	Explain   *Explainer                // why the controller does not do what a user may expect
	StateLog  *record.StateChangeLogger // the transitions of the state machines
	LeaderLog *record.LeaderLog         // the changes of leaders and ISRs
	Recorder  *record.Recorder          // the record of each event, for the timeline and the event log
}
