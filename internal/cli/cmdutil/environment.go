package cmdutil

import (
	"os"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
)

// For the command fault, ZKC_ADMIN is the address to call; for a server, the address to listen
// on. dev copies it to ZKC_DEV_ADMIN, so that servers started under dev know that it is in
// use.
const (
	AdminVariable    = "ZKC_ADMIN"
	DevAdminVariable = "ZKC_DEV_ADMIN"
)

// dev --secure sets these for its command.
const (
	SecureDirVariable  = "ZKC_SECURE_DIR"
	PropertiesVariable = "ZKC_CLIENT_PROPERTIES"
)

// unknownVariables returns the ZKC_ variables that are set and that nothing reads.
func unknownVariables() []string {
	known := map[string]bool{"ZKC_CONFIG": true, DevAdminVariable: true, SecureDirVariable: true, PropertiesVariable: true}
	for k := range configkeys.All() {
		for _, name := range k.Variables() {
			known[name] = true
		}
	}
	ofScripts := []string{"ZKC_JARS", "ZKC_PORT_", "ZKC_JUDGE_", "ZKC_TEST_"}
	var names []string
	for _, entry := range os.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		if strings.HasPrefix(name, "ZKC_") && value != "" && !known[name] &&
			!slices.ContainsFunc(ofScripts, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
