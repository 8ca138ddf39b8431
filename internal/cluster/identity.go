package cluster

import (
	"context"
	"errors"

	"github.com/zkcontroller/zkcontroller/zkstore"
)

// refuseOtherIdentity keeps a controller or broker out of a cluster whose znodes
// belong to another ZooKeeper identity, before it has written any.
func refuseOtherIdentity(ctx context.Context, s *zkstore.Session) error {
	err := s.CheckIdentity(ctx)
	if errors.Is(err, zkstore.ErrOtherIdentity) {
		return refused("%w; set zkc.zk.digest to the brokers' USER:PASSWORD (this program cannot log in by SASL or certificate)", err)
	}
	return err
}
