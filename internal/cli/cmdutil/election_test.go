package cmdutil

import (
	"fmt"
	"testing"

	"github.com/spf13/cobra"
)

func TestPartitionNumberIsDecimal(t *testing.T) {
	cmd := &cobra.Command{}
	cmd.Flags().StringArray("topic", []string{"t"}, "")
	cmd.Flags().StringArray("partition", []string{"010"}, "")
	if s, err := ReadElection(cmd); err != nil || fmt.Sprint(s.Partitions) != "[t-10]" {
		t.Errorf("got %v, %v; want t-10", s.Partitions, err)
	}
}
