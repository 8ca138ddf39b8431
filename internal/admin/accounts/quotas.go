package accounts

import (
	"context"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Entity types that have quotas.
const (
	ofUser   = "user"
	ofClient = "client-id"
	ofIP     = "ip"
)

// Quota keys. A znode may hold other keys as well.
var (
	userQuotas = []string{"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"}
	ipQuotas   = []string{"connection_creation_rate"}
	fractions  = []string{"request_percentage", "controller_mutation_rate"} // the others are whole numbers
)

// AlterQuotas changes quotas of users, clients and addresses.
func (a *Accounts) AlterQuotas(ctx context.Context, req *kmsg.AlterClientQuotasRequest) (kmsg.Response, error) {
	done, err := a.acquire(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	errs := adminzk.AlterItems(ctx, a.store, req.Entries, func(e kmsg.AlterClientQuotasRequestEntry) (adminzk.Edit, error) {
		return a.quotaEdit(ctx, e, req.ValidateOnly)
	})
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	resp := req.ResponseKind().(*kmsg.AlterClientQuotasResponse)
	for i, e := range req.Entries {
		row := kmsg.NewAlterClientQuotasResponseEntry()
		row.ErrorCode, row.ErrorMessage = apierror.Fields(errs[i])
		for _, part := range e.Entity {
			p := kmsg.NewAlterClientQuotasResponseEntryEntity()
			p.Type, p.Name = part.Type, part.Name
			row.Entity = append(row.Entity, p)
		}
		resp.Entries = append(resp.Entries, row)
	}
	return resp, nil
}

func (a *Accounts) quotaEdit(ctx context.Context, e kmsg.AlterClientQuotasRequestEntry, validateOnly bool) (adminzk.Edit, error) {
	entity, keys, err := quotaEntity(ctx, e.Entity)
	if err != nil {
		return adminzk.Edit{}, err
	}
	edit := a.edit(ctx, entity, func(set map[string]string) error {
		for _, op := range e.Ops {
			// Passwords share the znode, but changing them takes another permission.
			if op.Remove && !strings.HasPrefix(op.Key, "SCRAM-") {
				delete(set, op.Key)
				continue
			}
			if !slices.Contains(keys, op.Key) {
				return apierror.New(kafka.InvalidRequest, "there is no quota %q for such an entity", op.Key)
			}
			if set[op.Key], err = quotaValue(op.Key, op.Value); err != nil {
				return err
			}
		}
		return nil
	})
	if validateOnly {
		edit = edit.ValidateOnly()
	}
	return edit, nil
}

// quotaEntity returns an entity's path below /config and the quota keys it may have.
func quotaEntity(ctx context.Context, parts []kmsg.AlterClientQuotasRequestEntryEntity) (path string, keys []string, err error) {
	if len(parts) == 0 {
		return "", nil, apierror.New(kafka.InvalidRequest, "a quota was given for an empty entity")
	}
	names := map[string]*string{}
	for _, p := range parts {
		if p.Type != ofUser && p.Type != ofClient && p.Type != ofIP {
			return "", nil, apierror.New(kafka.InvalidRequest, "there are no quotas for entities of type %q", p.Type)
		}
		if p.Name != nil && *p.Name == "" {
			return "", nil, apierror.New(kafka.InvalidRequest, "the name of type %s is empty", p.Type)
		}
		names[p.Type] = p.Name
	}
	user, hasUser := names[ofUser]
	client, hasClient := names[ofClient]
	ip, hasIP := names[ofIP]
	switch {
	case hasIP && (hasUser || hasClient):
		return "", nil, apierror.New(kafka.InvalidRequest, "a quota of an address cannot name a user or a client, too")
	case hasIP:
		if ip != nil && net.ParseIP(*ip) == nil {
			if _, err := net.DefaultResolver.LookupHost(ctx, *ip); err != nil {
				return "", nil, apierror.New(kafka.InvalidRequest, "%s is neither an address nor a host that can be resolved", *ip)
			}
		}
		return "ips/" + nodeName(ip), ipQuotas, nil
	case hasUser && hasClient:
		return "users/" + nodeName(user) + "/clients/" + nodeName(client), userQuotas, nil
	case hasUser:
		return "users/" + nodeName(user), userQuotas, nil
	}
	return "clients/" + nodeName(client), userQuotas, nil
}

// quotaValue formats a quota for ZooKeeper: 5.0 if the key allows fractions, otherwise 5.
func quotaValue(key string, v float64) (string, error) {
	if math.IsNaN(v) || math.IsInf(v, 0) || slices.Contains(ipQuotas, key) && (v < 0 || v > math.MaxInt32) {
		return "", apierror.New(kafka.InvalidRequest, "%v is out of range for %s", v, key) // brokers could not read it
	}
	if slices.Contains(fractions, key) {
		s := strconv.FormatFloat(v, 'f', -1, 64)
		if v == math.Trunc(v) {
			s += ".0"
		}
		return s, nil
	}
	const epsilon = 1e-6 // tolerates clients' rounding errors
	whole := math.Trunc(v + epsilon)
	if math.Abs(whole-v) > epsilon {
		return "", apierror.New(kafka.InvalidRequest, "%s must be a whole number, not %v", key, v)
	}
	if whole >= math.MaxInt64 {
		return strconv.FormatInt(math.MaxInt64, 10), nil
	}
	return strconv.FormatInt(int64(whole), 10), nil
}
