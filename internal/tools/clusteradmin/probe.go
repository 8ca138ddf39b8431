package clusteradmin

import (
	"errors"
	"fmt"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/security/clientconfig"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
)

// probingClient returns the client with which status logs in to each broker, or nil without --command-config.
func probingClient(settings clientconfig.Config) *brokermeta.Client {
	if settings.File == "" {
		return nil
	}
	return &brokermeta.Client{Config: settings, Probe: true, Timeout: 10 * time.Second}
}

// addProbes lists the brokers that do not serve the probing client as problems.
func (s *Status) addProbes(answers *brokermeta.Cluster) {
	for _, live := range s.Brokers {
		switch b := answers.Broker(live.ID); {
		case b == nil || errors.Is(b.Err, brokermeta.ErrTooOld):
		case b.Err != nil:
			s.Problems = append(s.Problems, fmt.Sprintf("broker %d: %v", b.ID, b.Err))
		case b.NoMetadata:
			s.addRefusing(fmt.Sprintf("broker %d", b.ID))
		}
	}
}

func (s *Status) addRefusing(broker string) {
	s.Problems = append(s.Problems, fmt.Sprintf("%s: %v; if it has an authorizer, %s", broker, brokermeta.ErrNoMetadata, doctor.AllowController))
}
