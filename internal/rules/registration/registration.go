// Package registration interprets the znodes below /brokers/ids: whether one belongs to a dedicated controller, was
// written by hand, uses another vendor's names, or lacks a feature that the cluster has finalized.
package registration

import (
	"bytes"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// controllerMark ends the registration of a dedicated controller. Kafka ignores keys that it does not know.
const controllerMark = `,"dedicated_controller":true}`

// ControllerRegistration returns the payload of /brokers/ids/ID for a controller that is not a broker.
func ControllerRegistration(r zkpaths.Registration) []byte {
	return append(bytes.TrimSuffix(zkpaths.EncodeBroker(r), []byte("}")), controllerMark...)
}

// IsControllerRegistration reports whether data comes from ControllerRegistration. Such a node hosts no replicas.
func IsControllerRegistration(data []byte) bool { return bytes.HasSuffix(data, []byte(controllerMark)) }
