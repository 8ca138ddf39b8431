package zkclient

import (
	"strings"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// noteRepairs ends the reports of damage that some reads disprove, whichever step has made them.
//
// Topics and their states are left to the steps that decode them. Their reports also mark work that was left undone,
// and a read that does not resume that work must not remove the mark.
func (z *Client) noteRepairs(reads []zkpaths.Read, nodes []zkpaths.Node) {
	if !z.Damage.Any() {
		return
	}
	for i, n := range nodes {
		read := reads[i]
		answered := n.Code == zkpaths.OK || n.Code == zkpaths.NoNode
		if !answered || strings.HasPrefix(read.Path, zkpaths.BrokerTopics) {
			continue
		}
		listing := read.Op == zkpaths.GetChildren && read.Watch
		if listing {
			z.Damage.ForgetUnlisted(read.Path, n.Children)
		}
		switch {
		case !z.Damage.Unusable(read.Path):
		case n.Code == zkpaths.NoNode:
			z.Damage.Forget(read.Path)
		case listing, read.Op == zkpaths.GetData && z.usable(read.Path, n):
			z.Damage.Repaired(read.Path)
		}
	}
}

// usable reports whether the payload of a znode is known to be usable. That of a registration is not, since it must also
// fit the cluster's features. Notifications of ISRs and log directories are deleted once they are read.
func (z *Client) usable(path string, n zkpaths.Node) bool {
	var err error
	switch {
	case path == zkpaths.Controller:
		_, err = zkpaths.DecodeController(n.Data)
	case path == zkpaths.ControllerEpoch:
		_, err = zkpaths.DecodeEpoch(n.Data)
	case path == zkpaths.ClusterID:
		_, err = zkpaths.DecodeClusterID(n.Data)
	case path == zkpaths.ProducerIDBlock:
		_, _, err = zkpaths.TakeProducerBlock(n, z.Settings.ID) // it only plans the write
	case path == zkpaths.PreferredElection:
		_, err = zkpaths.DecodePreferredElection(n.Data)
	case path == zkpaths.ReassignPartitions:
		entries, _ := zkpaths.DecodeReassignments(n.Data, z.Settings.Policy().Strict())
		return len(entries) > 0
	case strings.HasPrefix(path, zkpaths.ConfigChanges+"/"):
		_, err = zkpaths.DecodeConfigChange(path, n.Data)
	case strings.HasPrefix(path, zkpaths.Config+"/"):
		_, err = zkpaths.DecodeConfig(path, n.Data)
	default:
		return false
	}
	return err == nil
}
