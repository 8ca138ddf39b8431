package servecmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/admin/requestfault"
	"github.com/zkcontroller/zkcontroller/internal/cli/adminclient"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
)

// adminAddress returns the address to call: that of --admin, or else of ZKC_ADMIN.
func adminAddress(flag string, transport adminclient.Transport) (string, error) {
	address := cmp.Or(flag, os.Getenv(cmdutil.AdminVariable))
	if address == "" {
		return "", cmdutil.UsageError("no admin address: give --admin or ZKC_ADMIN; dev prints it as Admin")
	}
	return cmdutil.AdminAddress(address, transport)
}

// adminPort is the admin port of a process with emulated brokers.
type adminPort struct {
	address string
	client  *http.Client
}

// faultAnswer is the response to a fault that was applied.
type faultAnswer struct {
	brokers.FaultResponse
	rawState      json.RawMessage        // State as it was sent, with the keys that brokers.Snapshot lacks
	requestFaults []requestfault.Request // from rawState
	warnings      []string
}

// faultWithWarnings is fault, and adds to the answer which partitions and brokers it missed.
func (p adminPort) faultWithWarnings(ctx context.Context, req brokers.FaultRequest) (faultAnswer, error) {
	warnings := append(p.unknownBroker(ctx, req), p.misses(ctx, req)...) // first, because the fault may end the broker
	answer, err := p.fault(ctx, req)
	if err == nil {
		answer.warnings = warnings
	}
	return answer, err
}

// restart stops a broker unless it is down, and starts it.
func (p adminPort) restart(ctx context.Context, req brokers.FaultRequest) (faultAnswer, error) {
	do := func(op string) (faultAnswer, error) {
		return p.fault(ctx, brokers.FaultRequest{Broker: req.Broker, Op: op})
	}
	answer, err := do("status")
	if err == nil && answer.State != nil && answer.State.Phase != "down" {
		_, err = do("stop")
	}
	if err != nil {
		return faultAnswer{}, err
	}
	return do("start")
}

func (p adminPort) fault(ctx context.Context, req brokers.FaultRequest) (got faultAnswer, _ error) {
	var raw struct{ State json.RawMessage }
	var added struct {
		State struct {
			RequestFaults []requestfault.Request `json:"request_faults"`
		}
	}
	err := p.post(ctx, req, fmt.Sprintf("fault status %d", req.Broker), &got.FaultResponse, &raw, &added)
	got.rawState, got.requestFaults = raw.State, added.State.RequestFaults
	return got, err
}

// post sends req to /fault and decodes the answer into each of results. status is the command
// that shows whether the fault was applied.
func (p adminPort) post(ctx context.Context, req any, status string, results ...any) error {
	body, err := json.Marshal(req)
	if err != nil {
		return err
	}
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+p.address+"/fault", bytes.NewReader(body))
	if err != nil {
		return cmdutil.UsageError("--admin %s: %w", p.address, err)
	}
	resp, err := p.client.Do(post)
	if err != nil {
		if e, ok := errors.AsType[*url.Error](err); ok {
			err = e.Err // without the URL, which the user never typed
		}
		if ctx.Err() != nil {
			return errkind.Unreachable.Errorf("no answer from --admin %s: %w; the fault may have been applied, see %s", p.address, err, status)
		}
		return cmp.Or(cmdutil.AdminRefusal(p.address, err), errkind.Unreachable.Wrap(p.absent(err)))
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		return errkind.Unreachable.Errorf("read the answer of --admin %s: %w", p.address, err)
	}
	var got struct{ Op, Error string }
	for _, result := range append(results, &got) {
		err = cmp.Or(err, json.Unmarshal(answer, result))
	}
	if err != nil || got.Op == "" {
		if resp.StatusCode != http.StatusBadRequest && resp.StatusCode != http.StatusServiceUnavailable {
			return p.absent(fmt.Errorf("HTTP %s", resp.Status))
		}
		return errors.New(strings.TrimSpace(string(answer)))
	}
	if got.Error != "" {
		return errors.New(got.Error)
	}
	return nil
}

func (p adminPort) absent(why error) error {
	return fmt.Errorf("no --admin port of emulated brokers listens at %s (%w); give the address that dev prints as Admin, or that of broker --admin", p.address, why)
}
