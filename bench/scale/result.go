package main

import (
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
)

// Kafka's defaults.
const (
	socketRequestMaxBytes = 100 << 20
	requestTimeout        = 30 * time.Second
)

// result is what a simulation has counted. Sizes are bytes.
type result struct {
	steps []*step

	znodes, treeBytes int // paths and data
	// The live heap with the tree alone, at the end, and the most that a collection found.
	treeHeap, restingHeap, peakHeap int

	longestList, largestZnode, largestTransaction int
	largestMetadata, largestOther                 int // control requests, before they are divided
}

// step is the cost of one thing that happens to the cluster.
type step struct {
	name string

	reads, writes, zkBytes          int
	watches, watchBytes             int // reads that set a watch, and their paths
	requests, timeouts              int
	metadataEntries, replicaEntries int   // in all UpdateMetadata and LeaderAndIsr requests
	bytesTo                         []int // by broker id

	took                         time.Duration // until the last broker has answered
	computing, waiting           time.Duration // the controller's own time, and that for ZooKeeper
	longestEvent, longestRequest time.Duration
}

func megabytes(n int) float64 { return float64(n) / 1e6 }

func (r *result) print(out io.Writer) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "step\treads\twrites\tZooKeeper MB\trequests\ttimeouts\tMB to all\tMB to one\tcontroller s\tZooKeeper s\ttotal s\tlongest event s\tlongest request s")
	var event, request time.Duration
	for _, s := range r.steps {
		all := 0
		for _, n := range s.bytesTo {
			all += n
		}
		fmt.Fprintf(w, "%s\t%d\t%d\t%.1f\t%d\t%d\t%.1f\t%.2f\t%.3f\t%.3f\t%.3f\t%.3f\t%.3f\n", s.name, s.reads, s.writes, megabytes(s.zkBytes),
			s.requests, s.timeouts, megabytes(all), megabytes(slices.Max(s.bytesTo)),
			s.computing.Seconds(), s.waiting.Seconds(), s.took.Seconds(), s.longestEvent.Seconds(), s.longestRequest.Seconds())
		event, request = max(event, s.longestEvent), max(request, s.longestRequest)
	}
	fmt.Fprintln(w, "\nlargest\tis\tdefault limit\tshare")
	size := func(what string, n int, key string, limit int) {
		fmt.Fprintf(w, "%s\t%d bytes\t%s\t%.0f %%\n", what, n, key, 100*float64(n)/float64(limit))
	}
	size("list of children", r.longestList, "jute.maxbuffer", zkwire.MaxFrame)
	size("znode", r.largestZnode, "jute.maxbuffer", zkwire.MaxFrame)
	size("transaction", r.largestTransaction, "jute.maxbuffer", zkwire.MaxFrame)
	size(fmt.Sprintf("SetWatches of %d paths, undivided", r.steps[0].watches), r.steps[0].watchBytes, "jute.maxbuffer", zkwire.MaxFrame)
	size("LeaderAndIsr or StopReplica", r.largestOther, "socket.request.max.bytes", socketRequestMaxBytes)
	size("UpdateMetadata, undivided", r.largestMetadata, "socket.request.max.bytes", socketRequestMaxBytes)
	span := func(what string, d time.Duration) {
		fmt.Fprintf(w, "%s\t%.1f s\trequest.timeout.ms\t%.0f %%\n", what, d.Seconds(), 100*d.Seconds()/requestTimeout.Seconds())
	}
	span("time for a control request", request)
	span("time for an event", event)
	fmt.Fprintf(w, "\nZooKeeper: %d znodes, %.0f MB of paths and data, %.0f MB of heap\n", r.znodes, megabytes(r.treeBytes), megabytes(r.treeHeap))
	fmt.Fprintf(w, "controller: %.0f MB of live heap at rest, at least %.0f MB at the peak\n",
		megabytes(r.restingHeap-r.treeHeap), megabytes(max(r.peakHeap, r.restingHeap)-r.treeHeap))
	return w.Flush()
}
