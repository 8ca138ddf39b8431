package keystore_test

import (
	"encoding/pem"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/security/keystore"
	"github.com/zkcontroller/zkcontroller/internal/security/keystore/java"
)

func TestKeysInTheSchemesThatKafkaReads(t *testing.T) {
	for _, scheme := range []string{"MD5-DES", "SHA1-DES", "SHA1-3DES", "SHA1-2DES", "SHA1-RC4-128", "SHA1-RC4-40"} {
		text := "keystore.key=" + oneLine(t, "PBE-"+scheme+".pem") + ";keystore.certificate.chain=" + oneLine(t, "small.pem") + ";key.password="
		if c, err := load(keystore.Kafka, text+"key-s3cr3t"); err != nil || c.Certificates[0].Leaf.Subject.CommonName != "small" {
			t.Errorf("%s: %v", scheme, err)
		}
		for _, password := range []string{"", "bad-s3cr3t"} {
			_, err := load(keystore.Kafka, text+password)
			if e, ok := errors.AsType[*keystore.Error](err); !ok || e.Key != "ssl.key.password" {
				t.Errorf("%s with the password %q: %v", scheme, password, err)
			}
		}
	}
}

func TestUnreadablePEMNamesItsCause(t *testing.T) {
	escaped := strings.NewReplacer("----- ", `-----\n`, " -----", `\n-----`).Replace(oneLine(t, "plain.pem"))
	for text, want := range map[string]string{
		"keystore.key=" + escaped:            `\n in place of line breaks`,
		"truststore.certificates=" + escaped: `\n in place of line breaks`,
		"key.password=key-s3cr3t;keystore.key=" + oneLine(t, "PBE-SHA1-RC2-40.pem"):                              "convert a copy of an RSA or EC key with openssl pkcs8 -topk8 -v1 PBE-SHA1-3DES",
		"keystore.key=" + strings.Replace(oneLine(t, "pkcs1.pem"), "----- ", "----- Proc-Type: 4,ENCRYPTED ", 1): "traditional format",
	} {
		if _, err := load(keystore.Kafka, text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func FuzzEncryptedKey(f *testing.F) {
	for _, scheme := range []string{"MD5-DES", "SHA1-3DES", "SHA1-RC4-40"} {
		text, err := os.ReadFile("testdata/PBE-" + scheme + ".pem")
		if err != nil {
			f.Fatal(err)
		}
		block, _ := pem.Decode(text)
		f.Add(block.Bytes)
		f.Add(block.Bytes[:len(block.Bytes)-1])
	}
	f.Fuzz(func(t *testing.T, der []byte) {
		if key, err := (java.Decoder{}).EncryptedKey(der, "key-s3cr3t"); key == nil && err == nil {
			t.Error("neither a key nor an error")
		}
	})
}
