package keystore

import "maps"

// zooKeeperNames holds ZooKeeper's own spelling of the keys that Kafka has below the prefix ZooKeeper.
var zooKeeperNames = map[string]string{
	"keystore.location": "ssl.keyStore.location", "keystore.password": "ssl.keyStore.password", "keystore.type": "ssl.keyStore.type",
	"truststore.location": "ssl.trustStore.location", "truststore.password": "ssl.trustStore.password", "truststore.type": "ssl.trustStore.type",
	"protocol": "ssl.protocol", "enabled.protocols": "ssl.enabledProtocols", "cipher.suites": "ssl.ciphersuites",
	"crl.enable": "ssl.crl", "ocsp.enable": "ssl.ocsp",
}

// ZooKeeperNames returns the keys of zoo.cfg by Kafka's names for them, without the prefix ZooKeeper.
func ZooKeeperNames() map[string]string { return maps.Clone(zooKeeperNames) }
