package admincmd

import (
	"context"
	"fmt"
	"io"

	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
)

// noteStaleISRs says so if the brokers' metadata may still count a follower that its leader has removed.
func noteStaleISRs(ctx context.Context, admin clusteradmin.Reader, notes io.Writer) {
	if clusteradmin.StaleISRs(ctx, admin) {
		fmt.Fprintln(notes, "note: before protocol version 2.7, brokers report ISRs that can be a minute old; use --zookeeper for the current ones")
	}
}
