package brokers

import (
	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Only a Host connects brokers with records in one OS process, and it runs them in real time. The seeded test steps
// them itself, so it needs these two private parts of a Host.

// SeededNewLocal is New for a broker whose peers are all in its OS process, as in Host.Add.
func SeededNewLocal(opts Options, board *Board, logs logrus.FieldLogger) (*Broker, error) {
	return newBroker(opts, board, logs, func(kafka.BrokerID) bool { return true })
}

// SeededLocalRequest returns the event that Node.sendLocal posts to the leader.
func SeededLocalRequest(e Effect, from kafka.BrokerID, reply func(Event)) Event {
	return e.(leaderEffect).local(from, reply)
}
