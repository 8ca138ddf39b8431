package eventlog

import "github.com/zkcontroller/zkcontroller/internal/rules/isrreport"

// What emulated leaders add to their lines about ISRs. Older logs have none of it.

// ProposalEvent is the Event of an ISRChange that its leader proposed, but never saw confirmed.
const ProposalEvent = "IsrProposal"

// Brokers fill these in, and may not import this package.
type (
	Proposal = isrreport.Proposal
	Clocks   = isrreport.Clocks
	Batch    = isrreport.Batch
)

// The constants that belong to them.
const (
	ViaZnode          = isrreport.ViaZnode
	ViaAlterPartition = isrreport.ViaAlterPartition
	ListedInBatch     = isrreport.ListedInBatch
)

// Kind returns the Event of c's line.
func (c *ISRChange) Kind() string {
	if c.Proposal != nil && c.Proposal.Result != "" {
		return ProposalEvent
	}
	return "IsrChange"
}
