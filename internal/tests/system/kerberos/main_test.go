package kerberos

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
)

func TestMain(m *testing.M) { program.Main(m) }
