package doctor

import (
	"errors"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// brokersClusterID returns the id on which the brokers agree against /cluster/id, or "". An address that leads to
// another cluster does not count, since the brokers there list other peers than those that are registered here.
func (f *facts) brokersClusterID() (id string) {
	if !f.comparable() || f.cluster.ClusterID.Status != zkmeta.Present {
		return ""
	}
	for _, b := range f.asked() {
		if b.Err == nil && b.ClusterID != "" {
			return ""
		}
		other, ok := errors.AsType[*brokermeta.OtherCluster](b.Err)
		if !ok {
			continue
		}
		if id != "" && id != other.ID || !slices.ContainsFunc(other.Peers, f.isRegisteredAs) {
			return ""
		}
		id = other.ID
	}
	return id
}

// isRegisteredAs reports whether a broker is registered with the id and the address of p.
func (f *facts) isRegisteredAs(p brokermeta.Peer) bool {
	b := f.cluster.Broker(p.ID)
	return b != nil && slices.ContainsFunc(b.Payload.Endpoints, func(e kafka.Endpoint) bool { return address(e) == p.Address })
}

func findClusterIDChanged(c *check) {
	id, node := c.brokersClusterID(), c.cluster.ClusterID
	if id == "" || !c.holds(zkpaths.ClusterID, node.Stat.Mzxid) {
		return
	}
	d := c.add(zkpaths.ClusterID, "all brokers that answer have the cluster id %s, but the node has %s, so a broker that restarts exits; nothing else was learned from the brokers", id, node.Payload)
	d.evidence(zkpaths.ClusterID, node.Stat, "%s", node.Payload)
	// The other id is then all that keeps brokers from starting on an empty ZooKeeper.
	if !slices.ContainsFunc(c.cluster.Topics, func(t zkmeta.Topic) bool { return t.Status == zkmeta.Present && t.Stat.Czxid < node.Stat.Mzxid }) {
		d.Says += "; no topic is older than the node's id"
		d.remedy("topics are missing, so ZooKeeper lost its data", afterDataLoss).
			remedy("the registered addresses lead to another cluster from this host", "run doctor from where the clients run").
			remedy("neither", `write the id of the brokers' meta.properties back with "zk set --force"`)
		return
	}
	d.remedy("", "restart no broker yet; write their id back", c.set(zkpaths.ClusterID, node.Stat, zkpaths.EncodeClusterID(id)).forced()).thenRerun()
}
