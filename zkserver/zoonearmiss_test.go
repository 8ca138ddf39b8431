package zkserver

import (
	"strings"
	"testing"
)

func TestNearMissesOfAccessKeysAreRefused(t *testing.T) {
	const base = "dataDir=/x\nclientPort=1\n"
	for _, key := range []string{"enforce.auth.enabled", "sessionRequireClientSASLAuth"} {
		for _, line := range []string{
			key + "=true # on", key + `="true"`, key + "=yes", key + "=1",
			"\uFEFF" + key + "=true", key + "\u00a0=\u00a0true", "\u200b" + key + "=true",
			"export " + key + "=true", "zookeeper." + key + "=true", "-Dzookeeper." + key + "=true",
			strings.ToUpper(key) + "=true", key[:len(key)-1] + "=true", "dataLogDir=/y\\\n" + key + "=true",
		} {
			if _, err := ParseZooCfg(zooCfg(t, base+line), ""); err == nil || !strings.Contains(err.Error(), key) {
				t.Errorf("%q: %v", line, err)
			}
		}
		for _, flag := range []string{"-D" + key + "=true", "-Dzookeeper." + key + "s=true", "-Dzookeeper." + key + "=yes"} {
			if _, err := ParseZooCfg(zooCfg(t, base), flag); err == nil || !strings.Contains(err.Error(), key) {
				t.Errorf("%q: %v", flag, err)
			}
		}
		for _, line := range []string{key + "=FALSE", key + "=", "zookeeper." + key + "=false", "requireClientAuthScheme=sasl"} {
			if _, err := ParseZooCfg(zooCfg(t, base+line), ""); err != nil {
				t.Errorf("%q: %v", line, err)
			}
		}
	}
}

func TestNearMissOfACertificateCheckKeepsThePortClosed(t *testing.T) {
	cfg, err := ParseZooCfg(zooCfg(t, "dataDir=/x\nclientPort=1\nsecureClientPort=2\nssl.crl=yes"), "")
	if err != nil || !strings.Contains(cfg.Warnings[0], `stays closed: ssl.crl is "yes"`) {
		t.Errorf("%+v, %v", cfg, err)
	}
}
