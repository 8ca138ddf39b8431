package devsecurity

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/durable"
	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/security/certs"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
)

// Names of files that Write creates.
const (
	AdminFile     = Admin + ".properties"
	ZooKeeperFile = "zookeeper.properties"
	PasswordsFile = "passwords.json" // marks a complete folder

	trustFile     = "ca.pem"
	authorityFile = "ca-key.pem"
)

// Write creates or replaces the files in dir, an absolute path. bootstrap returns the brokers'
// addresses on a listener.
func (c *Credentials) Write(dir string, bootstrap func(listener string) []string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for name, text := range c.files(dir, bootstrap) {
		if err := WriteFile(dir, name, []byte(text)); err != nil {
			return err
		}
	}
	passwords, err := json.MarshalIndent(c.passwords, "", "  ")
	if err != nil {
		return err
	}
	return WriteFile(dir, PasswordsFile, append(passwords, '\n'))
}

// WriteFile atomically replaces a file by one that only its owner can read.
func WriteFile(dir, name string, data []byte) error {
	f, err := os.CreateTemp(dir, "."+name)
	if err != nil {
		return err
	}
	if err = durable.WriteAndClose(f, data); err == nil {
		err = durable.Rename(f.Name(), filepath.Join(dir, name))
	}
	if err != nil {
		os.Remove(f.Name())
	}
	return err
}

func (c *Credentials) files(dir string, bootstrap func(string) []string) map[string]string {
	trust := filepath.Join(dir, trustFile)
	client := func(listener string, more map[string]string) string {
		p := map[string]string{"bootstrap.servers": strings.Join(bootstrap(listener), ","), "security.protocol": listener}
		if listener != SASLPlaintext {
			p["ssl.truststore.type"], p["ssl.truststore.location"] = "PEM", trust
		}
		maps.Copy(p, more)
		return propfile.Format(p)
	}
	files := map[string]string{
		trustFile:                certs.ChainPEM(c.authority),
		authorityFile:            certs.PEM(c.authority),
		"alice-plain.properties": client(SASLPlaintext, c.login(sasl.Plain, Alice)),
		"alice-oauth.properties": client(SASLSSL, c.login(sasl.OAuthBearer, Alice)),
		"alice-tls.properties":   client(SSL, keyStore(c.clients[Alice])),
		// librdkafka's files have no escapes, but our tools read them as properties. Slashes suit both on Windows.
		"alice.librdkafka": fmt.Sprintf("bootstrap.servers=%s\nsecurity.protocol=%s\nssl.ca.location=%s\nsasl.mechanisms=%s\nsasl.username=%s\nsasl.password=%s\n",
			strings.Join(bootstrap(SASLSSL), ","), SASLSSL, filepath.ToSlash(trust), sasl.SCRAMSHA512, Alice, c.passwords[Alice]),
		ZooKeeperFile: propfile.Format(map[string]string{
			"zookeeper.ssl.client.enable": "true", "zookeeper.clientCnxnSocket": "org.apache.zookeeper.ClientCnxnSocketNetty",
			"zookeeper.ssl.truststore.location": trust, "zookeeper.ssl.keystore.location": filepath.Join(dir, Admin+".pem"),
		}),
	}
	for _, user := range users {
		p := c.login(sasl.SCRAMSHA512, user)
		if user == Admin { // for the admin port
			maps.Copy(p, keyStore(c.clients[user]))
		}
		files[user+".properties"], files[user+".pem"] = client(SASLSSL, p), certs.PEM(c.clients[user])
	}
	return files
}

// login returns the SASL keys of a Java client.
func (c *Credentials) login(mechanism, user string) map[string]string {
	format := scramModule + " username=%q password=%q;"
	switch mechanism {
	case sasl.Plain:
		format = plainModule + " username=%q password=%q;"
	case sasl.OAuthBearer:
		format = oauthModule + " unsecuredLoginStringClaim_sub=%q unsecuredLoginStringClaim_" + passwordClaim + "=%q;"
	}
	return map[string]string{"sasl.mechanism": mechanism, "sasl.jaas.config": fmt.Sprintf(format, user, c.passwords[user])}
}
