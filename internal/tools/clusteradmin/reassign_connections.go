package clusteradmin

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// warnOfConnections names the targets of moves that clients may not reach, if admin can ask brokers.
func warnOfConnections(ctx context.Context, admin Admin, moves []zkpaths.Reassignment, w io.Writer) {
	a, ok := admin.(ByRequest)
	if !ok {
		return
	}
	client := brokermeta.Client{Config: a.Client.settings, Bootstrap: a.Client.seeds, Timeout: min(a.Timeout/8, 3*time.Second)}
	answers := client.Ask(ctx, nil, brokermeta.Addresses)
	warn := func(id kafka.BrokerID, text string) {
		if slices.ContainsFunc(moves, func(m zkpaths.Reassignment) bool { return slices.Contains(m.Replicas, id) }) {
			fmt.Fprint(w, report.Wrap("warning: ", "  ", text))
		}
	}
	for _, closed := range answers.SuspectAddresses() {
		warn(closed.Broker, fmt.Sprintf("%v; if the address is wrong, %s", closed, closed.Advice()))
	}
	for _, e := range answers.Expiring(time.Now()) {
		warn(e.Broker, fmt.Sprintf("%v; %s", e, e.Advice()))
	}
}
