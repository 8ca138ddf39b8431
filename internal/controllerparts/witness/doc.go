// Package witness holds back the events that take away a replica's right to lead, until some broker has shown that it
// still reaches ZooKeeper (docs/running.md#the-witness).
//
// Kafka's controller is a broker, so it writes only while some broker runs and reaches ZooKeeper. A controller that is
// no broker goes on working when all brokers are dead or cut off, and their registrations hide that for a session
// timeout. It would then shrink ISRs and end reassignments in favor of brokers that may never return.
//
// So it needs a witness: a broker that answers a question which was asked after the controller had seen the event.
// Nearly always the answer comes while the handler runs, and nothing is held. Otherwise:
//
//  1. The question stays open, and the event is held. So is each later one that needs a witness.
//  2. The answer arrives as a BrokerChange, which releases the held events. They return to the front of the queue, so
//     that no later one overtakes them.
//  3. The event that had opened the question passes on that answer. The others ask again.
//
// While a broker's failure waits, all other events are held too. Memory still counts that broker as alive, so they
// could elect it. A broker that registers meanwhile is no witness of the failure, and waits as well: it may be the
// failed one with an empty disk. A controlled shutdown needs no witness.
//
// If all registrations end without a witness, that is an outage; see [Outage].
package witness
