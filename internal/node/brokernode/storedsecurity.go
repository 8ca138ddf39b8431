package brokernode

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// unappliedSecurity returns the listener and security keys of a dynamic configuration that
// differ from the broker's settings. Kafka would apply them; an emulated broker does not.
func (e *Broker) unappliedSecurity(stored map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(stored)), func(name string) bool {
		static, given := e.plan.Settings[name]
		// Operators make Kafka reload a store by setting its location again, with a listener's prefix.
		if _, general := configkeys.Split(name); !given && strings.HasSuffix(name, ".location") {
			static = e.plan.Settings[general]
		}
		return !configkeys.ReadAtStart(name) || static == stored[name]
	})
}

// refuseStoredSecurity keeps a secured broker from taking a real one's place with other
// users, stores or listeners than that one had.
func (e *Broker) refuseStoredSecurity(ctx context.Context) error {
	secured := func(l kafka.Endpoint) bool { return l.Protocol != kafka.Plaintext }
	if !e.plan.LikeReal || !slices.ContainsFunc(e.plan.Broker.Endpoints, secured) {
		return nil
	}
	path := zkpaths.BrokerConfigPath(e.plan.Broker.ID)
	nodes, err := e.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetData, Path: path}})
	if err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	stored, err := adminzk.ConfigOf(path, nodes[0])
	if names := e.unappliedSecurity(stored); len(names) > 0 {
		return errkind.Usage.Wrap(fmt.Errorf("%s sets %s, but emulated brokers read security keys only from their file; "+
			"set them there, and remove them with kafka-configs --delete-config", path, strings.Join(names, ", ")))
	}
	return err
}
