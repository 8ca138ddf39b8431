package actions

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const maxDelayMS = 3_600_000

// faultsDone says what has happened to a broker after each fault.
var faultsDone = map[string]string{"kill": "was killed", "crash": "has crashed", "start": "is up again",
	"pause": "has stopped copying", "resume": "copies at full speed", "slow": "copies with a delay"}

func (v *session) planFault(ctx context.Context, f *form) (*Plan, error) {
	ids := f.brokers("broker", v.BrokerIDs())
	if len(ids) > 1 {
		f.fail("broker", "name one broker")
	}
	r := brokers.FaultRequest{Op: f.action.Name}
	if r.Op == "slow" {
		r.DelayMS = int64(f.number("delay_ms", 1, maxDelayMS))
	}
	if f.err != nil {
		return nil, f.err
	}
	r.Broker = ids[0]
	down, err := v.isDown(ctx, r.Broker)
	switch {
	case err != nil:
		return nil, err
	case down && r.Op != "start":
		return nil, fmt.Errorf("broker %d is down; start it first", r.Broker)
	case !down && r.Op == "start":
		return nil, fmt.Errorf("broker %d is up; kill or crash it first", r.Broker)
	}
	p := v.faultPlan(r)
	p.Title, p.Says = strings.Replace(f.action.Title, "a broker", fmt.Sprintf("broker %d", r.Broker), 1), f.action.Explains
	switch r.Op {
	case "slow":
		p.Note = slowNote(time.Duration(r.DelayMS)*time.Millisecond, v.LagTime())
	case "pause":
		p.Note = fmt.Sprintf("A follower leaves the ISR only if it lacks records, so write some. The leader then removes it after %g to %g s; \"dev --lag-time 3s\" shortens that.",
			v.LagTime().Seconds(), (v.LagTime() * 3 / 2).Seconds())
	case "kill", "crash":
		p.Destructive = true
		// A damaged /controller must not prevent a fault; it costs only the note.
		if id, _, _ := v.controller(ctx); id == r.Broker {
			p.Note = fmt.Sprintf("Broker %d is the controller. Another one is elected first.", id)
		}
	}
	return p, nil
}

// slowNote says what a delay does to the ISR. While records arrive, a fetch shows only that the follower has what the
// leader had at the fetch before. So the time since it last caught up grows to twice the delay.
func slowNote(delay, lagTime time.Duration) string {
	if 2*delay < lagTime {
		return fmt.Sprintf("With this delay it stays in the ISR. To see it leave, give more than %d ms, which is half the lag time; \"dev --lag-time 3s\" shortens that.",
			(lagTime / 2).Milliseconds())
	}
	return fmt.Sprintf("A follower leaves the ISR only if it lacks records, so keep writing. The leader can then remove it after %g s or more, and it may rejoin and leave again.",
		lagTime.Seconds())
}

func (v *session) faultPlan(r brokers.FaultRequest) *Plan {
	args := []string{r.Op, strconv.Itoa(int(r.Broker))}
	if r.DelayMS != 0 {
		args = append(args, "--delay", (time.Duration(r.DelayMS) * time.Millisecond).String())
	}
	return &Plan{
		Commands: v.viaAdmin("fault", append(args, optional("--partitions", strings.Join(r.Partitions, ","))...)...),
		done:     fmt.Sprintf("Broker %d %s.", r.Broker, faultsDone[r.Op]),
		act:      func(ctx context.Context, v *session) error { return v.fault(ctx, r) },
	}
}

func (v *session) fault(ctx context.Context, r brokers.FaultRequest) error {
	resp, err := v.Fault(ctx, r)
	if err == nil && resp.Error != "" {
		return errors.New(resp.Error)
	}
	return err
}

func (v *session) isDown(ctx context.Context, id kafka.BrokerID) (bool, error) {
	s, err := v.Snapshot(ctx, id)
	return err == nil && s.Phase == "down", err
}
