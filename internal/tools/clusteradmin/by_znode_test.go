package clusteradmin

import (
	"fmt"
	"strings"
	"testing"
)

func TestByZnodeChecksValues(t *testing.T) {
	if err := (ByZnode{}).checkConfig(t.Context(), nil, nil, map[string]string{"retention.ms": "7d"}); !strings.Contains(fmt.Sprint(err), "whole number") {
		t.Error(err)
	}
}
