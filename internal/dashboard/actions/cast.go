package actions

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// castSize is the number of brokers in every story.
const castSize = 3

// restoreBrokers ends the faults of as few brokers as a story needs, and says what it did.
func (v *session) restoreBrokers(ctx context.Context) (done string, err error) {
	healthy, err := v.Healthy(ctx)
	if err != nil || len(healthy) >= castSize {
		return "", err
	}
	var started, cleared []kafka.BrokerID
	for _, id := range kafka.Without(v.BrokerIDs(), healthy)[:castSize-len(healthy)] {
		wasDown, err := v.restore(ctx, id)
		if err != nil {
			return "", err
		}
		if wasDown {
			started = append(started, id)
		} else {
			cleared = append(cleared, id)
		}
	}
	return restoredText(started, cleared), nil
}

func restoredText(started, cleared []kafka.BrokerID) string {
	var deeds []string
	if len(started) > 0 {
		deeds = append(deeds, "started "+humanize.Brokers(started))
	}
	if len(cleared) > 0 {
		deeds = append(deeds, "ended the faults of "+humanize.Brokers(cleared))
	}
	return "The story needs three healthy brokers, so it first " + strings.Join(deeds, " and ") + "."
}

func (v *session) restore(ctx context.Context, id kafka.BrokerID) (wasDown bool, err error) {
	down, err := v.isDown(ctx, id)
	if err != nil {
		return false, err
	}
	if down {
		return true, v.revive(ctx, id)
	}
	for _, op := range []string{"resume", "clear", "accept"} {
		if err := v.fault(ctx, brokers.FaultRequest{Broker: id, Op: op}); err != nil {
			return false, err
		}
	}
	return false, nil
}

// cast returns the brokers of a story in the order a, b, c.
func (v *session) cast(ctx context.Context) ([]kafka.BrokerID, error) {
	if err := v.Ready(ctx); err != nil {
		return nil, err
	}
	healthy, err := v.Healthy(ctx)
	if err != nil {
		return nil, err
	}
	if len(healthy) < castSize {
		return nil, fmt.Errorf("a story needs %d live brokers without faults, and only %s are; begin it again", castSize, humanize.BrokerList(healthy))
	}
	controller, _, err := v.controller(ctx)
	if slices.Contains(healthy, controller) {
		healthy = append(kafka.Without(healthy, []kafka.BrokerID{controller}), controller)
	}
	return healthy[:castSize], err
}
