package config

import (
	"strings"
	"testing"
)

// PLAINTEXT would open a way around the login that the brokers demand under that name.
func TestNoProtocolIsGuessedForAListener(t *testing.T) {
	_, err := Load(Source{Flags: map[string]Flag{"listeners": {Name: "listener", Value: "CLIENTS://127.0.0.1:9090"}}})
	if err == nil || !strings.Contains(err.Error(), "add CLIENTS:PROTOCOL") || strings.Contains(err.Error(), "PLAINTEXT") {
		t.Errorf("got %v", err)
	}
}
