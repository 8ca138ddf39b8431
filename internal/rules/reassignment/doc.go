// Package reassignment has the rules of a reassignment that the controller and the tools share: which targets are
// valid, when a move is complete, and how Kafka's two procedures differ ([Policy]). It does no I/O. Package reassign
// carries a move out.
package reassignment
