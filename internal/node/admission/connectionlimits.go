package admission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/rules/quota/throttling"
)

// ConnectionLimits returns the limits that the listeners of one node share.
func ConnectionLimits(ctx context.Context, s brokerport.Settings) (*throttling.ConnectionLimits, error) {
	var invalid error
	number := func(name string) int64 {
		key, _ := configkeys.OfKafka(name)
		text := cmp.Or(strings.TrimSpace(s[name]), key.Default)
		if why := key.Check(text); why != "" {
			invalid = fmt.Errorf("%s: %s", name, why)
		}
		n, _ := strconv.ParseInt(text, 10, 64)
		return n
	}
	idle := number("connections.max.idle.ms")
	l := &throttling.ConnectionLimits{MaxRequest: int(number("socket.request.max.bytes")), PerIP: int(number("max.connections.per.ip"))}
	if idle > 0 && idle < math.MaxInt64/2/int64(time.Millisecond) { // a longer time would overflow a deadline
		l.Idle = time.Duration(idle) * time.Millisecond
	}
	var err error
	l.Overrides, err = throttling.ParseOverrides(ctx, s["max.connections.per.ip.overrides"])
	switch {
	case invalid != nil:
		err = invalid
	case err != nil:
		err = fmt.Errorf("max.connections.per.ip.overrides: %w; give a list such as 127.0.0.1:200,broker-2:100", err)
	case idle == 0:
		err = errors.New("connections.max.idle.ms=0 would close every connection; give a time, or -1 for no limit")
	case l.PerIP == 0 && len(l.Overrides) == 0:
		err = errors.New("max.connections.per.ip=0 would refuse every connection; raise it, or name addresses in max.connections.per.ip.overrides")
	default:
		return l, nil
	}
	return nil, errkind.Usage.Wrap(err)
}
