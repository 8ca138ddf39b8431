package zkmeta

import (
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/pending"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// DevMarker is the znode by which dev tells its own cluster from others.
const DevMarker = "/zkcontroller-dev"

// ownZnodes are those in which or below which Kafka and this program keep payloads. The top level does not tell: other
// applications also write below /config or /cluster, as Spring Cloud does with its passwords.
var ownZnodes = []string{
	zkpaths.Controller, zkpaths.ControllerEpoch, zkpaths.ClusterID, zkpaths.ProducerIDBlock, zkpaths.Feature, zkpaths.Migration,
	zkpaths.BrokerIDs, zkpaths.BrokerSeqID, zkpaths.BrokerTopics, zkpaths.ISRNotifications, zkpaths.LogDirNotifications,
	zkpaths.DeleteTopics, zkpaths.ReassignPartitions, zkpaths.PreferredElection, zkpaths.Consumers,
	zkpaths.ConfigTopics, zkpaths.ConfigClients, zkpaths.ConfigUsers, zkpaths.ConfigBrokers, zkpaths.ConfigIPs, zkpaths.ConfigChanges,
	zkpaths.DelegationTokens, zkpaths.DelegationTokenChanges, zkpaths.ACLs, zkpaths.ACLChanges, zkpaths.ExtendedACLs, zkpaths.ExtendedACLChanges,
	pending.DeletionNotes, DevMarker,
}

// Foreign reports whether a payload at path belongs to another application. Redact cannot recognize its secrets.
func Foreign(path string) bool {
	return !slices.ContainsFunc(ownZnodes, func(own string) bool { return path == own || strings.HasPrefix(path, own+"/") })
}
