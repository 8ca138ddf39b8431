// Package ports groups the code that serves and sends Kafka requests: the ports of a broker and of the
// controller, the controller's channels to the brokers, and what tests do to clients' requests and learn from
// them. Frames belong in protocol, and decisions in the controller or the brokers.
package ports
