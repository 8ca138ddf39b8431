package keystore_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/security/keystore"
	"github.com/zkcontroller/zkcontroller/internal/security/keystore/java"
	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
)

const (
	keyStore   = "keystore.password=store-s3cr3t;keystore.location=testdata/"
	pemStore   = "keystore.location=testdata/"
	trustStore = "truststore.password=store-s3cr3t;truststore.location=testdata/"
)

// load takes settings without their prefix, separated by semicolons. The last value wins.
func load(prefix, text string) (*tls.Config, error) {
	values := map[string]string{}
	for setting := range strings.SplitSeq(text, ";") {
		key, value, _ := strings.Cut(setting, "=")
		values[prefix+key] = value
	}
	return keystore.Client(prefix, func(key string) (string, bool) { value, ok := values[key]; return value, ok }, java.Decoder{})
}

func oneLine(t *testing.T, name string) string {
	data, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(data), "\n", " ")
}

func TestStoresOfKeytoolAndOpenSSL(t *testing.T) {
	for name, text := range map[string]string{
		"L-050 PKCS12 as JKS": keyStore + "keytool.p12;keystore.type=JKS;" + trustStore + "trust.p12",
		"JKS":                 keyStore + "keytool.jks;key.password=key-s3cr3t;" + trustStore + "trust.jks",
		"no trust password":   keyStore + "openssl.p12;truststore.location=testdata/trust.jks",
		"legacy PKCS12":       keyStore + "legacy.p12;" + trustStore + "keytool.jks",
		"PEM":                 pemStore + "plain.pem;truststore.location=testdata/ca.pem",
		"PKCS1":               pemStore + "pkcs1.pem;" + trustStore + "trust.p12",
		"encrypted PEM":       pemStore + "encrypted.pem;key.password=key-s3cr3t;" + trustStore + "trust.p12",
		"PEM with 3DES":       pemStore + "pbes1.pem;key.password=key-s3cr3t;" + trustStore + "trust.p12",
		"text": "keystore.key=" + oneLine(t, "plain.pem") + ";keystore.certificate.chain=" + oneLine(t, "plain.pem") +
			";truststore.certificates=" + oneLine(t, "ca.pem"),
	} {
		t.Run(name, func(t *testing.T) {
			c, err := load(keystore.Kafka, text)
			if err != nil {
				t.Fatal(err)
			}
			own := c.Certificates[0]
			issuer, err := x509.ParseCertificate(own.Certificate[1])
			if err != nil {
				t.Fatal(err)
			}
			options := x509.VerifyOptions{Roots: c.RootCAs, Intermediates: x509.NewCertPool(), CurrentTime: own.Leaf.NotBefore}
			options.Intermediates.AddCert(issuer)
			if _, err := own.Leaf.Verify(options); err != nil || own.Leaf.Subject.CommonName != "alice" {
				t.Errorf("%s: %v", own.Leaf.Subject, err)
			}
		})
	}
}

func TestTrustStoreWithoutPasswordMustBeWhole(t *testing.T) {
	data, err := os.ReadFile("testdata/trust.jks")
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "trust.jks")
	withNewline := append(data, '\n')
	for size := range len(withNewline) + 1 {
		if err := os.WriteFile(path, withNewline[:size], 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := load(keystore.Kafka, "truststore.location="+path); (err == nil) != (size >= len(data)) {
			t.Errorf("with %d of %d bytes: %v", size, len(data), err)
		}
	}
}

func TestGeneratedStoresWithZooKeeperKeys(t *testing.T) {
	ca := certtest.NewAuthority(t)
	id := ca.Issue(t, "alice")
	for _, format := range []string{certtest.PEM, certtest.PKCS12, certtest.JKS} {
		c, err := load(keystore.ZooKeeper, "keystore.password="+certtest.Password+";keystore.location="+id.KeyStore(t, format)+
			";truststore.password="+certtest.Password+";truststore.location="+ca.TrustStore(t, format))
		if err != nil || !c.RootCAs.Equal(ca.Pool()) || !c.Certificates[0].Leaf.Equal(id.Leaf) {
			t.Errorf("%s was not read back: %v", format, err)
		}
	}
}

func TestRefusals(t *testing.T) {
	for _, tc := range []struct{ name, text, key, want string }{
		{"L-044", keyStore + "gone.jks", "keystore.location", "gone.jks"},
		{"L-045 JKS", keyStore + "keytool.jks;keystore.password=bad-s3cr3t", "keystore.password", "incorrect"},
		{"L-045 PKCS12", keyStore + "keytool.p12;keystore.password=bad-s3cr3t", "keystore.password", "incorrect"},
		{"L-045 trust store", trustStore + "trust.jks;truststore.password=bad-s3cr3t", "truststore.password", "incorrect"},
		{"L-046 JKS", pemStore + "keytool.jks", "keystore.password", "needs a password"},
		{"L-046 PKCS12", pemStore + "keytool.p12", "keystore.password", "needs a password"},
		{"L-047", keyStore + "plain.pem", "keystore.password", "has no password"},
		{"L-048 JKS", keyStore + "keytool.jks", "key.password", "another password"},
		{"L-048 PEM", pemStore + "encrypted.pem;key.password=bad-s3cr3t", "key.password", "incorrect"},
		{"two keys", keyStore + "two.p12", "keystore.location", "-srcalias"},
		{"DSA", keyStore + "dsa.jks", "keystore.location", "DSA"},
		{"no key", keyStore + "trust.p12", "keystore.location", "no private key"},
		{"no store", keyStore + "generate.sh", "keystore.location", "not a key or trust store"},
		{"unmarked", trustStore + "unmarked.p12", "truststore.location", "-importcert"},
		{"PKCS12 key store as trust store", trustStore + "keytool.p12", "truststore.location", "-importcert"},
		{"BCFKS", "keystore.type=BCFKS", "keystore.type", "not supported"},
		{"old TLS", "enabled.protocols=TLSv1.1", "enabled.protocols", "before 1.2"},
		{"one suite of TLS 1.3", "cipher.suites=TLS_AES_256_GCM_SHA384", "cipher.suites", "TLS_AES_128_GCM_SHA256"},
		{"Java class", "engine.factory.class=X", "engine.factory.class", "Java"},
		{"host check", "endpoint.identification.algorithm=x", "endpoint.identification.algorithm", "https"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			_, err := load(keystore.Kafka, tc.text)
			e, ok := errors.AsType[*keystore.Error](err)
			if !ok || e.Key != keystore.Kafka+tc.key || !strings.Contains(e.Error(), tc.want) || strings.Contains(e.Error(), "s3cr3t") {
				t.Errorf("got %v, want %s with %q", err, tc.key, tc.want)
			}
		})
	}
}

func TestOnlyPlainPEMIsReadWithoutDecoder(t *testing.T) {
	for name, read := range map[string]bool{"plain.pem": true, "encrypted.pem": false, "keytool.jks": false, "keytool.p12": false} {
		_, err := keystore.Client(keystore.Kafka, func(key string) (string, bool) { return "testdata/" + name, key == "ssl.keystore.location" }, nil)
		if (err == nil) != read || err != nil && !strings.Contains(err.Error(), "only the zkcontroller command") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
