package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
)

// checkTLS refuses what -tls cannot measure: the judge's own calls, the floor and
// its configuration of Kafka have no TLS.
func checkTLS(c Controller, wls []Workload) error {
	if c.Spec == "kafka" || c.Spec == "floor" {
		return errors.New("-tls needs a command in -controller")
	}
	for _, w := range wls {
		if !strings.HasPrefix(w.ID, "W1") && w.ID != "W3" {
			return fmt.Errorf("-tls cannot measure %s; use W1a, W1b, W1c or W3", w.ID)
		}
	}
	return nil
}

// loadTLS returns the configuration of a server that presents the certificate in a PEM
// file and requires the same of its clients.
func loadTLS(file string) (*tls.Config, error) {
	cert, err := tls.LoadX509KeyPair(file, file)
	if err != nil {
		return nil, fmt.Errorf("-tls %s: %w", file, err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(cert.Leaf)
	return &tls.Config{Certificates: []tls.Certificate{cert}, ClientCAs: pool, ClientAuth: tls.RequireAndVerifyClientCert}, nil
}

// zooKeeperTLS returns the lines of zoo.cfg for a TLS port, or "" without a PEM file.
func zooKeeperTLS(file string, port int) string {
	if file == "" {
		return ""
	}
	return fmt.Sprintf(`serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory
secureClientPortAddress=127.0.0.1
secureClientPort=%d
ssl.keyStore.location=%[2]s
ssl.trustStore.location=%[2]s
`, port, file)
}
