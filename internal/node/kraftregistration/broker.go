package kraftregistration

import (
	"crypto/rand"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Broker is what a migrating broker tells the quorum about itself.
type Broker struct {
	ID          kafka.BrokerID
	ClusterID   string
	Endpoints   []kafka.Endpoint
	Rack        *string
	Level       int16      // of metadata.version; see Level
	Directories [][16]byte // one id per log directory; the quorum requires at least one
}

// NewID returns a random directory or incarnation id.
func NewID() (id [16]byte) {
	rand.Read(id[:])
	return id
}

// Level returns the metadata.version feature level of an inter.broker.protocol.version, or 0 if
// that version cannot migrate. The zero version means 3.9.
func Level(v kafka.ProtocolVersion) int16 {
	if v == (kafka.ProtocolVersion{}) {
		v = kafka.ProtocolVersion{Major: 3, Minor: 9}
	}
	first, ok := map[int]int{4: 8, 5: 9, 6: 12, 7: 15, 8: 20, 9: 21}[v.Minor]
	if v.Major != 3 || !ok {
		return 0
	}
	return int16(first + v.IV)
}

// request returns the registration of a new incarnation of the broker.
func (b Broker) request() *kmsg.BrokerRegistrationRequest {
	req := kmsg.NewPtrBrokerRegistrationRequest()
	req.BrokerID, req.ClusterID, req.IncarnationID = int32(b.ID), b.ClusterID, NewID()
	req.Rack, req.LogDirs = b.Rack, b.Directories
	req.IsMigratingZkBroker, req.PreviousBrokerEpoch = true, kafka.NoBrokerEpoch
	req.Features = []kmsg.BrokerRegistrationRequestFeature{
		{Name: "metadata.version", MinSupportedVersion: b.Level, MaxSupportedVersion: b.Level},
		{Name: "kraft.version", MinSupportedVersion: 0, MaxSupportedVersion: 1},
	}
	for _, e := range b.Endpoints {
		req.Listeners = append(req.Listeners, kmsg.BrokerRegistrationRequestListener{
			Name: e.Listener, Host: e.Host, Port: uint16(e.Port), SecurityProtocol: int16(e.Protocol)})
	}
	return req
}

// RefusedError is a registration that the quorum's leader refused. It wraps Code.
type RefusedError struct {
	Broker kafka.BrokerID
	Code   kafka.ErrorCode
}

func (e *RefusedError) Unwrap() error { return e.Code }

func (e *RefusedError) Error() string {
	text := fmt.Sprintf("the KRaft controller refused to register broker %d: %s", e.Broker, e.Code)
	if remedy, ok := remedies[e.Code]; ok {
		text += "; " + remedy
	}
	return text
}

var remedies = map[kafka.ErrorCode]string{
	kafka.UnsupportedVersion:             "inter.broker.protocol.version must equal the quorum's metadata.version",
	kafka.BrokerIDNotRegistered:          "the controllers need zookeeper.metadata.migration.enable=true",
	apierror.DuplicateBrokerRegistration: "another process has this id, or its session has not expired yet",
	apierror.InconsistentClusterID:       "format the controllers with the id in /cluster/id",
	apierror.InvalidRegistration:         "the broker needs a listener named as the controllers' inter.broker.listener.name, and directory ids of its own",
}
