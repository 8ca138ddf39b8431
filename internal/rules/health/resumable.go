package health

import "github.com/zkcontroller/zkcontroller/statemachine"

// WhyNotResumable returns why a stored move cannot continue, or "".
func WhyNotResumable(p *statemachine.Partition) string {
	if why := Contradiction(p.Assignment); why != "" {
		return why
	}
	if !p.HasLeadership {
		return "the partition has no readable state"
	}
	return ""
}
