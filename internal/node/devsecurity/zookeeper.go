package devsecurity

import (
	"crypto/sha1"
	"crypto/tls"
	"encoding/base64"
	"fmt"

	"github.com/zkcontroller/zkcontroller/zkserver"
)

// SecureZooKeeper prepares a server's options and returns the TLS settings for its only port.
//
// The port admits Admin alone. ACLs on znodes would cover neither the four-letter words nor the
// znodes of an earlier run, of a snapshot, or of a tool that sets none. The nodes connect in
// memory, as a super user, because kafka-configs does set ACLs.
func (c *Credentials) SecureZooKeeper(o *zkserver.Options) *tls.Config {
	const admitted = "CN=" + Admin
	sum := sha1.Sum([]byte(c.zooKeeperLogin))
	o.SuperDigest = nodeName + ":" + base64.StdEncoding.EncodeToString(sum[:])
	o.Access.X509, o.Access.X509Super = true, admitted
	config := c.ServerTLS()
	config.VerifyConnection = func(s tls.ConnectionState) error {
		if subject := s.PeerCertificates[0].Subject.String(); subject != admitted {
			return fmt.Errorf("only %s may use this ZooKeeper, not %s; connect with %s", admitted, subject, ZooKeeperFile)
		}
		return nil
	}
	return config
}
