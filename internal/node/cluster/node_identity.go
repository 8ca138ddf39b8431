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
		return refused("%w; log in as the brokers do: with their JAAS file (sasl), zookeeper.ssl.keystore.location (x509) or zkc.zk.digest", err)
	}
	return err
}
