package testenv

import (
	"os"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/testhook"
)

// Emulated brokers report a half-empty disk, so that doctor's findings do not depend on the machine's.
func init() {
	if _, _, set := testhook.DiskSpace(); !set {
		_ = os.Setenv(testhook.DiskSpaceVariable, "1000000000000 500000000000") // the name is valid
	}
}

// ClearSettings removes the variables that configure zkcontroller. A terminal may have ZKC_ZOOKEEPER
// set to a cluster in use, which the commands of a plain "go test" must never reach.
func ClearSettings() {
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		forTests := name == "ZKC_JARS" || strings.HasPrefix(name, "ZKC_TEST_")
		if strings.HasPrefix(name, "ZKC_") && !forTests {
			_ = os.Unsetenv(name) // it fails only for an invalid name
		}
	}
}
