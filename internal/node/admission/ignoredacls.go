package admission

import (
	"context"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// ReportIgnoredACLs is for a node without an authorizer. It logs an error and returns true if
// another node has, or had, one. The node still starts, as in Kafka: an authorizer is added
// or removed one node at a time.
func ReportIgnoredACLs(ctx context.Context, z adminzk.Reader, log logrus.FieldLogger) bool {
	nodes, err := z.Read(ctx, []zkpaths.Read{{Op: zkpaths.Exists, Path: zkpaths.ACLs}})
	if err != nil || nodes[0].Stat.NumChildren == 0 { // an authorizer creates the children when it starts
		return false
	}
	log.WithField("path", zkpaths.ACLs).
		WithField("remedy", "give it the brokers' authorizer.class.name and super.users; if the cluster no longer uses ACLs, delete the path").
		Error("this node has no authorizer and ignores the cluster's ACLs: any client of its listeners can change or delete data")
	return true
}
