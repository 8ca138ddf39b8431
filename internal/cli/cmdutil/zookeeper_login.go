package cmdutil

import (
	"cmp"
	"crypto/tls"
	"errors"
	"os"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/node/nodesecurity"
	"github.com/zkcontroller/zkcontroller/internal/security/jaas"
	"github.com/zkcontroller/zkcontroller/internal/security/keystore"
	"github.com/zkcontroller/zkcontroller/internal/security/keystore/java"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

const (
	ZKTLSFlag = "zk-tls-config-file"
	zkTLSKey  = "zookeeper.ssl.client.enable"
)

// setZooKeeperLogin sets the TLS settings and all credentials of a ZooKeeper client.
func setZooKeeperLogin(opt *zkstore.Options, c *config.Config) (err error) {
	if opt.TLS, err = zooKeeperTLS(c); err != nil {
		return err
	}
	if err := setZooKeeperSASL(opt, c); err != nil {
		return err
	}
	if c.ZKDigest != "" {
		opt.Auth = []zkstore.Auth{{Scheme: "digest", Data: []byte(c.ZKDigest)}}
	}
	hasSASL := opt.SASL != nil || opt.Kerberos != nil
	if opt.SecureACL && opt.Auth == nil && !hasSASL && (opt.TLS == nil || len(opt.TLS.Certificates) == 0) {
		return UsageError("zookeeper.set.acl is true, but this process has no ZooKeeper identity to own its znodes; " +
			"give a JAAS file with a Client section, TLS with zookeeper.ssl.keystore.location, or zkc.zk.digest=USER:PASSWORD")
	}
	return nil
}

// zooKeeperProperty returns the value of -Dzookeeper.NAME in KAFKA_OPTS, or "".
func zooKeeperProperty(name string) string {
	return jaas.Property(os.Getenv("KAFKA_OPTS"), "zookeeper."+name)
}

// zooKeeperTLSSetting returns a zookeeper.ssl.* key and reports whether it is set.
// As in Kafka, ZooKeeper's own system property stands in for a missing key.
func zooKeeperTLSSetting(c *config.Config, key string) (config.Setting, bool) {
	const hostCheck = "endpoint.identification.algorithm"
	names, short := keystore.ZooKeeperNames(), strings.TrimPrefix(key, keystore.ZooKeeper)
	names["client.enable"], names[hostCheck] = "client.secure", "ssl.hostnameVerification"
	value := zooKeeperProperty(names[short])
	switch {
	case c.Given(key) || value == "":
		return c.Lookup(key), c.Given(key)
	case short == hostCheck && strings.EqualFold(value, "false"):
		value = ""
	case short == hostCheck:
		value = "HTTPS"
	}
	return config.Setting{Key: key, Value: value, Origin: "environment KAFKA_OPTS"}, true
}

// isUnusedZooKeeperTLS reports whether name is a zookeeper.ssl.* key while TLS is turned off.
func isUnusedZooKeeperTLS(c *config.Config, name string) bool {
	if !strings.HasPrefix(name, keystore.ZooKeeper) {
		return false
	}
	enable, _ := zooKeeperTLSSetting(c, zkTLSKey)
	return enable.Value == "" || strings.EqualFold(enable.Value, "false")
}

// zooKeeperTLS returns nil if TLS is not enabled.
func zooKeeperTLS(c *config.Config) (*tls.Config, error) {
	enable, _ := zooKeeperTLSSetting(c, zkTLSKey)
	if on, ok := kafka.ParseBool(cmp.Or(enable.Value, "false")); !ok {
		return nil, enable.Refuse("not a boolean", "give true or false")
	} else if !on {
		return nil, nil
	}
	conf, err := keystore.Client(keystore.ZooKeeper, func(key string) (string, bool) {
		s, given := zooKeeperTLSSetting(c, key)
		return s.Value, given
	}, java.Decoder{})
	if e, ok := errors.AsType[*keystore.Error](err); ok {
		s, _ := zooKeeperTLSSetting(c, e.Key)
		return nil, cmp.Or(c.Unresolved(e.Key), s.Refuse(e.Reason, e.Remedy))
	}
	return conf, err
}

// WarnOfZooKeeperTLS warns of incomplete TLS settings in the file of a broker or controller.
func WarnOfZooKeeperTLS(c *config.Config, log logrus.FieldLogger) {
	const socket, netty = "zookeeper.clientCnxnSocket", "org.apache.zookeeper.ClientCnxnSocketNetty"
	enable, given := zooKeeperTLSSetting(c, zkTLSKey)
	switch on, _ := kafka.ParseBool(enable.Value); {
	case !given && (c.Given(keystore.ZooKeeper+"keystore.location") || c.Given(keystore.ZooKeeper+"truststore.location")):
		log.Warn("the connection to ZooKeeper is not encrypted: its stores are unused without " + zkTLSKey + "=true")
	case on && cmp.Or(c.Lookup(socket).Value, zooKeeperProperty("clientCnxnSocket")) != netty:
		log.Warn("a Kafka broker would not reach ZooKeeper with this configuration; it needs " + socket + "=" + netty)
	}
}

// setZooKeeperSASL sets the login in the JAAS file's Client section, if there is one.
func setZooKeeperSASL(opt *zkstore.Options, c *config.Config) error {
	path := JAASFile(c).Value
	if path == "" || strings.EqualFold(zooKeeperProperty("sasl.client"), "false") {
		return nil
	}
	file, err := jaas.ReadFile(path)
	if err != nil {
		return UsageError("JAAS file %s (%s): %w", path, JAASFile(c).Origin, err)
	}
	named := zooKeeperProperty("sasl.clientconfig")
	section := cmp.Or(named, "Client")
	entries, err := file.Section(section)
	switch {
	case err != nil:
		return UsageError("JAAS file %s: %w", path, err)
	case entries == nil && named == "":
		return nil
	case len(entries) != 1:
		return UsageError("JAAS file %s needs a section %s with exactly one login module; correct the file or -Dzookeeper.sasl.clientconfig", path, section)
	}
	e := entries[0]
	switch e.Module() {
	case "DigestLoginModule", "PlainLoginModule", "ScramLoginModule": // ZooKeeper takes a name and password from each
	case sasl.KerberosModule:
		login, err := zooKeeperKerberos(e.Options)
		if err != nil {
			return UsageError("JAAS file %s: section %s: %w", path, section, err)
		}
		opt.Kerberos = login
		return nil
	default:
		return UsageError("JAAS file %s: %s in section %s is not supported; use DigestLoginModule or Krb5LoginModule, "+
			"or connect without SASL (-Dzookeeper.sasl.client=false in KAFKA_OPTS)", path, e.Module(), section)
	}
	password, given := e.Options["password"]
	if !given || e.Options["username"] == "" {
		return UsageError(`JAAS file %s: section %s has no login; add username="…" password="…"`, path, section)
	}
	opt.SASL = &zkstore.Login{User: e.Options["username"], Password: password}
	return nil
}

// JAASFile returns the setting that names the JAAS file. Its value may be empty.
func JAASFile(c *config.Config) config.Setting {
	file := c.Lookup(nodesecurity.JAASFileKey)
	if file.Value == "" {
		file = config.Setting{Key: jaas.FileProperty, Value: jaas.Property(os.Getenv("KAFKA_OPTS"), jaas.FileProperty), Origin: "environment KAFKA_OPTS"}
	}
	return file
}
