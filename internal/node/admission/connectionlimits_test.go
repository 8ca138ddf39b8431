package admission

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/internal/tests/leaks"
)

func TestMain(m *testing.M) { leaks.Exit(m.Run()) }

func TestInvalidConnectionLimits(t *testing.T) {
	for _, setting := range []string{"connections.max.idle.ms=0", "socket.request.max.bytes=0", "max.connections.per.ip=0", "max.connections.per.ip=-1",
		"max.connections.per.ip.overrides=5", "max.connections.per.ip.overrides=127.0.0.1:-1"} {
		key, value, _ := strings.Cut(setting, "=")
		if _, err := ConnectionLimits(t.Context(), brokerport.Settings{key: value}); !strings.Contains(fmt.Sprint(err), key) {
			t.Errorf("%s: %v", setting, err)
		}
	}
}
