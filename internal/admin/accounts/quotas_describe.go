package accounts

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// filter is a request's condition on one entity type.
type filter struct {
	asked bool
	any   bool
	node  string // the znode name to match
}

const (
	matchExact   = 0
	matchDefault = 1
	matchAny     = 2
)

// fits reports whether node matches; "" stands for an entity without this type.
func (f filter) fits(node string, strict bool) bool {
	if !f.asked {
		return node == "" || !strict
	}
	return node != "" && (f.any || node == f.node)
}

// DescribeQuotas returns the quotas of the matching entities.
func (a *Accounts) DescribeQuotas(ctx context.Context, req *kmsg.DescribeClientQuotasRequest) (kmsg.Response, error) {
	done, err := a.acquire(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	resp := req.ResponseKind().(*kmsg.DescribeClientQuotasResponse)
	entries, err := a.quotas(ctx, req)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if resp.ErrorCode, resp.ErrorMessage = apierror.Fields(err); err == nil {
		resp.Entries = append([]kmsg.DescribeClientQuotasResponseEntry{}, entries...) // null is for errors
	}
	return resp, nil
}

func (a *Accounts) quotas(ctx context.Context, req *kmsg.DescribeClientQuotasRequest) ([]kmsg.DescribeClientQuotasResponseEntry, error) {
	filters, err := quotaFilters(req.Components)
	if err != nil {
		return nil, err
	}
	user, client, ip := filters[ofUser], filters[ofClient], filters[ofIP]
	var out []kmsg.DescribeClientQuotasResponseEntry
	if !ip.asked {
		if out, err = a.userQuotas(ctx, user, client, req.Strict); err != nil {
			return nil, err
		}
	}
	if !user.asked && !client.asked && (ip.asked || !req.Strict) {
		ips, err := a.candidates(ctx, "ips", ip)
		if err != nil {
			return nil, err
		}
		var entities []quotaHolder
		for _, n := range ips {
			entities = append(entities, quotaHolder{"ips/" + n, []quotaPart{{ofIP, n}}})
		}
		more, err := a.describe(ctx, entities, ipQuotas)
		if err != nil {
			return nil, err
		}
		out = append(out, more...)
	}
	return out, nil
}

func quotaFilters(parts []kmsg.DescribeClientQuotasRequestComponent) (map[string]filter, error) {
	filters := map[string]filter{}
	for _, c := range parts {
		switch {
		case filters[c.EntityType].asked:
			return nil, apierror.New(kafka.InvalidRequest, "the type %s is in the request twice", c.EntityType)
		case c.EntityType == "":
			return nil, apierror.New(kafka.InvalidRequest, "the type of an entity is empty")
		case c.EntityType != ofUser && c.EntityType != ofClient && c.EntityType != ofIP:
			return nil, apierror.New(kafka.UnsupportedVersion, "there are no quotas for entities of type %q", c.EntityType)
		}
		f := filter{asked: true}
		switch c.MatchType {
		case matchExact:
			if c.Match == nil {
				return nil, apierror.New(kafka.InvalidRequest, "no name was given for the type %s", c.EntityType)
			}
			f.node = zkpaths.SanitizeEntity(*c.Match)
		case matchDefault:
			f.node = zkpaths.DefaultEntity
		case matchAny:
			f.any = true
		default:
			return nil, apierror.New(kafka.InvalidRequest, "there is no match type %d", c.MatchType)
		}
		filters[c.EntityType] = f
	}
	if filters[ofIP].asked && len(filters) > 1 {
		return nil, apierror.New(kafka.InvalidRequest, "addresses cannot be asked for together with users or clients")
	}
	return filters, nil
}

// candidates returns the children of parent that may match.
func (a *Accounts) candidates(ctx context.Context, parent string, f filter) ([]string, error) {
	if f.asked && !f.any {
		return []string{f.node}, nil
	}
	names, err := a.children(ctx, parent)
	if err != nil {
		return nil, err
	}
	return names[0], nil
}

// quotaHolder is an entity that may have quotas, with its name in responses.
type quotaHolder struct {
	entity string
	parts  []quotaPart
}

type quotaPart struct{ kind, node string }

// userQuotas returns the quotas of matching users, clients, and clients of users.
func (a *Accounts) userQuotas(ctx context.Context, user, client filter, strict bool) ([]kmsg.DescribeClientQuotasResponseEntry, error) {
	var entities []quotaHolder
	if user.asked || !strict {
		users, err := a.candidates(ctx, "users", user)
		if err != nil {
			return nil, err
		}
		parents := make([]string, len(users))
		for i, u := range users {
			parents[i] = "users/" + u + "/clients"
			if client.fits("", strict) {
				entities = append(entities, quotaHolder{"users/" + u, []quotaPart{{ofUser, u}}})
			}
		}
		if (client.asked || !strict) && len(parents) > 0 {
			clients, err := a.children(ctx, parents...)
			if err != nil {
				return nil, err
			}
			for i, u := range users {
				for _, c := range clients[i] {
					if client.fits(c, strict) {
						entities = append(entities, quotaHolder{parents[i] + "/" + c, []quotaPart{{ofUser, u}, {ofClient, c}}})
					}
				}
			}
		}
	}
	if user.fits("", strict) && (client.asked || !strict) {
		clients, err := a.candidates(ctx, "clients", client)
		if err != nil {
			return nil, err
		}
		for _, c := range clients {
			entities = append(entities, quotaHolder{"clients/" + c, []quotaPart{{ofClient, c}}})
		}
	}
	return a.describe(ctx, entities, userQuotas)
}

// describe returns the entities that have any of the quota keys.
func (a *Accounts) describe(ctx context.Context, entities []quotaHolder, keys []string) ([]kmsg.DescribeClientQuotasResponseEntry, error) {
	if len(entities) == 0 {
		return nil, nil
	}
	paths := make([]string, len(entities))
	for i, e := range entities {
		paths[i] = e.entity
	}
	sets, err := a.read(ctx, paths...)
	if err != nil {
		return nil, err
	}
	var out []kmsg.DescribeClientQuotasResponseEntry
	for i, e := range entities {
		row := kmsg.NewDescribeClientQuotasResponseEntry()
		for _, key := range slices.Sorted(maps.Keys(sets[i])) {
			rate, err := strconv.ParseFloat(sets[i][key], 64)
			if !slices.Contains(keys, key) || err != nil {
				continue
			}
			v := kmsg.NewDescribeClientQuotasResponseEntryValue()
			v.Key, v.Value = key, rate
			row.Values = append(row.Values, v)
		}
		for _, p := range e.parts {
			part := kmsg.NewDescribeClientQuotasResponseEntryEntity()
			name, ok := entityName(p.node)
			if !ok {
				row.Values = nil // not a valid entity name
			}
			part.Type, part.Name = p.kind, name
			row.Entity = append(row.Entity, part)
		}
		if len(row.Values) > 0 {
			out = append(out, row)
		}
	}
	return out, nil
}
