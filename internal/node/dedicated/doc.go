// Package dedicated has the checks that a controller needs because it is no broker. Kafka's controller has the
// brokers' settings and addresses, and dies with its broker. Here Preflight decides whether the controller may have
// the role and with which settings (docs/adr/0020), and Liveness tells it whether any broker is alive. The rule
// itself is in package role, and package cluster does the wiring.
//
// # Goroutines
//
//   - Preflight.Run owns the znodes that it has read, the adopted settings and the verdict. It reaches the controller
//     through events, and everybody else through atomic fields.
//   - One inquiry for each registered broker owns what that broker has said, and shares copies.
//   - One liveness link for each broker owns its connection. Links exist only while the controller is active.
//
// # Four ways to a broker
//
//   - The control channel (package dispatch) carries the controller's requests in order, so a question would wait
//     behind them.
//   - The inquiry asks for a broker's settings. A standby, which has no channels, needs them before an election.
//   - The liveness link stays open, so that the controller's loop has an answer after one round trip.
//   - The version check (package cluster) warns once of a broker that is too old for the protocol version. It belongs
//     to the channels, because a controller without a Preflight needs it too.
package dedicated
