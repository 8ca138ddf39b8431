package propfile

import (
	"os"
	"strings"
	"testing"
)

func TestResolve(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("in", 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"in/all": "a=sécret\n", "in/one": "whole\n", "in/latin1": "a=s3cr3t\xe9", "inner": "a=s3cr3t"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("APP_A", "$1${env:APP_A}")
	t.Setenv("NOT_APP_A", "s3cr3t")
	config := map[string]string{
		ProvidersKey:                "env, f,d,vault",
		ProvidersKey + ".env.class": classPrefix + "EnvVarConfigProvider", ProvidersKey + ".env.param.allowlist.pattern": "APP_.*",
		ProvidersKey + ".f.class": classPrefix + "FileConfigProvider", ProvidersKey + ".f.param.allowed.paths": "in",
		ProvidersKey + ".d.class": classPrefix + "DirectoryConfigProvider", ProvidersKey + ".vault.class": "com.example.Vault",
	}
	for value, want := range map[string]string{
		"${env:APP_A}": "$1${env:APP_A}", "x ${f:in/all:a} ${d:in:one}": "x sécret whole", "${group}": "${group}",
	} {
		if got, err := Resolve(value, config); got != want || err != nil {
			t.Errorf("%s: %q, %v; want %q", value, got, err, want)
		}
	}
	for value, want := range map[string]string{
		"${env:APP_UNSET}": "not set", "${env:NOT_APP_A}": "allowlist.pattern", "${env:p:APP_A}": "no path",
		"${f:in/all:b}": "no such key", "${f:in/gone:a}": "open ", "${f:a}": "a file and a key",
		"${f:inner:a}": "allowed.paths", "${f:in/../inner:a}": "allowed.paths", "${d:in:../inner}": "a file in it",
		"${f:in/latin1:a}": "line 1 is not UTF-8", "${vault:a:b}": "vault.class", "${s3cr3t:s3cr3t}": "not in config.providers",
	} {
		if _, err := Resolve("s3cr3t"+value, config); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cr3t") {
			t.Errorf("%s: %v; want %q", value, err, want)
		}
	}
	for value, literal := range map[string]bool{"${a:b}": true, "${env:APP_A}": false} {
		if got, err := Resolve(value, nil); got != value || (err == nil) != literal {
			t.Errorf("%s without providers: %q, %v", value, got, err)
		}
	}
}
