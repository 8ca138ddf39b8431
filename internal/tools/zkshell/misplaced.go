package zkshell

import (
	"fmt"
	"path"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// misplaced says where a request belongs that the controller would not see at r.Path, or returns "".
func (r Request) misplaced() string {
	const unwatched = "nobody watches this path; did you mean %s?"
	dir := path.Dir(r.Path)
	switch meant, meantDir := zkmeta.MeantPath(r.Path), zkmeta.MeantPath(dir); {
	case r.Op == zkpaths.Delete:
		return ""
	case zkmeta.TakesRequestsAsChildren(r.Path) && len(r.Data) > 0:
		return fmt.Sprintf("the controller reads only the children of %s; create %s", r.Path, r.childOf(r.Path))
	case zkmeta.TakesRequestAsData(r.Path) && r.Op == zkpaths.CreateSequential:
		return "nobody watches this path with a sequence number; leave out --sequential"
	case zkmeta.TakesRequestAsData(dir):
		return fmt.Sprintf("the controller reads only the data of %s; write the request there", dir)
	case zkmeta.TakesRequestsAsChildren(meant):
		return fmt.Sprintf(unwatched, r.childOf(meant))
	case meant != "":
		return fmt.Sprintf(unwatched, meant)
	case zkmeta.TakesRequestsAsChildren(meantDir):
		return fmt.Sprintf(unwatched, report.Printable(path.Join(meantDir, path.Base(r.Path))))
	case meantDir != "":
		return fmt.Sprintf(unwatched, meantDir)
	}
	return ""
}

// childOf returns the child of a watched directory that would carry the request.
func (r Request) childOf(dir string) string {
	name := strings.TrimSpace(string(r.Data))
	switch {
	case dir == zkpaths.ISRNotifications:
		return zkpaths.ISRNotificationPrefix + " with --sequential"
	case dir == zkpaths.DeleteTopics && kafka.ValidTopicName(name) == "":
		return zkpaths.DeleteTopicPath(name)
	}
	return dir + "/TOPIC"
}

// withPlace adds where the request belongs to the error for a missing znode.
func (r Request) withPlace(err error, n zkpaths.Node) error {
	if advice := r.misplaced(); advice != "" && n.Code == zkpaths.NoNode {
		return fmt.Errorf("%w; %s", err, advice)
	}
	return err
}
