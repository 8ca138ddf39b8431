package zkmeta

import (
	"path"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/spelling"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// These five paths take the requests that people write by hand. Kafka's other paths are too similar to those of
// other programs on a shared ZooKeeper: Solr has /configs.
var (
	requestsInData     = []string{zkpaths.ReassignPartitions, zkpaths.PreferredElection}
	requestsInChildren = []string{zkpaths.DeleteTopics, zkpaths.BrokerTopics, zkpaths.ISRNotifications}
)

// TakesRequestAsData reports whether the controller reads a request from the data of p, and ignores its children.
func TakesRequestAsData(p string) bool { return slices.Contains(requestsInData, p) }

// TakesRequestsAsChildren reports whether the controller reads requests from the children of p, and ignores its data.
func TakesRequestsAsChildren(p string) bool { return slices.Contains(requestsInChildren, p) }

// MeantPath returns the watched path that p narrowly misses, or "". It allows for letter case,
// punctuation, a sequence number, a typo and a missing /admin.
func MeantPath(p string) string {
	typed := strings.Replace(spelling.Letters(p), "leader", "replica", 1) // Kafka's manual says "preferred leader election"
	resembles := func(name string) bool { return spelling.Distance(typed, spelling.Letters(name)) <= spelling.MaxEdits }
	for _, watched := range slices.Concat(requestsInData, requestsInChildren) {
		if p == watched {
			return ""
		}
		// A deeper path is a child of the watched one, or the right path below a short chroot.
		if strings.Count(p, "/") > strings.Count(watched, "/") {
			continue
		}
		lacksAdmin := path.Dir(watched) == zkpaths.Admin && resembles(path.Base(watched))
		if lacksAdmin || resembles(watched) {
			return watched
		}
	}
	return ""
}
