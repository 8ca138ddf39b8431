package samereply

import "github.com/twmb/franz-go/pkg/kmsg"

// securityQuestions returns requests about ACLs, users, quotas and tokens.
func securityQuestions() []Question {
	quotas := func(strict bool, parts ...kmsg.DescribeClientQuotasRequestComponent) func() kmsg.Request {
		return func() kmsg.Request {
			req := kmsg.NewPtrDescribeClientQuotasRequest()
			req.Strict, req.Components = strict, parts
			return req
		}
	}
	part := func(kind string, match int8, name *string) kmsg.DescribeClientQuotasRequestComponent {
		c := kmsg.NewDescribeClientQuotasRequestComponent()
		c.EntityType, c.MatchType, c.Match = kind, kmsg.QuotasMatchType(match), name
		return c
	}
	users := func(names ...string) func() kmsg.Request {
		return func() kmsg.Request {
			req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
			for _, n := range names {
				u := kmsg.NewDescribeUserSCRAMCredentialsRequestUser()
				u.Name = n
				req.Users = append(req.Users, u)
			}
			return req
		}
	}
	return append([]Question{
		{Name: "all ACLs", Build: func() kmsg.Request {
			req := kmsg.NewPtrDescribeACLsRequest()
			req.ResourceType, req.ResourcePatternType, req.Operation, req.PermissionType = 1, 1, 1, 1
			return req
		}},
		{Name: "all quotas", Build: quotas(false)},
		{Name: "a user's quotas", Build: quotas(false, part("user", exact, new("alice")))},
		{Name: "a user's own quotas", Build: quotas(true, part("user", exact, new("alice")))},
		{Name: "quotas of users and clients", Build: quotas(true, part("user", anything, nil), part("client-id", anything, nil))},
		{Name: "what users have by default", Build: quotas(true, part("user", byDefault, nil))},
		{Name: "quotas of all addresses", Build: quotas(true, part("ip", anything, nil))},
		{Name: "quotas of one kind asked twice", Build: quotas(true, part("user", anything, nil), part("user", anything, nil))},
		{Name: "quotas of an address and a user", Build: quotas(true, part("ip", anything, nil), part("user", anything, nil))},
		{Name: "quotas of an unknown kind", Build: quotas(true, part("planet", anything, nil))},
		{Name: "all SCRAM users", Build: users()},
		{Name: "SCRAM users, one twice, one unknown", Build: users("alice", "bob", "bob", "nobody")},
		{Name: "delegation tokens", Build: func() kmsg.Request { return kmsg.NewPtrDescribeDelegationTokenRequest() }},
		{Name: "a token is renewed", Build: func() kmsg.Request { return kmsg.NewPtrRenewDelegationTokenRequest() }},
		{Name: "a token is expired", Build: func() kmsg.Request { return kmsg.NewPtrExpireDelegationTokenRequest() }},
		{Name: "a delegation token", Build: func() kmsg.Request {
			req := kmsg.NewPtrCreateDelegationTokenRequest()
			req.MaxLifetimeMillis = -1
			return req
		}},
	}, quotaChanges()...)
}

// quotaChanges returns validate-only AlterClientQuotas requests.
func quotaChanges() []Question {
	alter := func(key string, value float64, entity ...string) func() kmsg.Request {
		return func() kmsg.Request {
			req := kmsg.NewPtrAlterClientQuotasRequest()
			req.ValidateOnly = true
			e := kmsg.NewAlterClientQuotasRequestEntry()
			for i := 0; i < len(entity); i += 2 {
				c := kmsg.NewAlterClientQuotasRequestEntryEntity()
				c.Type = entity[i]
				if entity[i+1] != "<default>" {
					c.Name = &entity[i+1]
				}
				e.Entity = append(e.Entity, c)
			}
			op := kmsg.NewAlterClientQuotasRequestEntryOp()
			op.Key, op.Value = key, value
			e.Ops = append(e.Ops, op)
			req.Entries = append(req.Entries, e)
			return req
		}
	}
	return []Question{
		{Name: "a quota for a user", Build: alter("producer_byte_rate", 1000, "user", "alice")},
		{Name: "a quota for all clients of a user", Build: alter("request_percentage", 12.5, "user", "alice", "client-id", "<default>")},
		{Name: "a quota with a fraction", Build: alter("producer_byte_rate", 0.5, "user", "alice")},
		{Name: "an unknown quota", Build: alter("no_such_rate", 1, "user", "alice")},
		{Name: "a quota without an entity", Build: alter("producer_byte_rate", 1)},
		{Name: "a quota for an empty name", Build: alter("producer_byte_rate", 1, "user", "")},
		{Name: "a quota for an unknown kind", Build: alter("producer_byte_rate", 1, "planet", "mars")},
		{Name: "a quota for an address", Build: alter("connection_creation_rate", 5, "ip", "127.0.0.1")},
		{Name: "a quota for an address and a user", Build: alter("connection_creation_rate", 5, "ip", "127.0.0.1", "user", "alice")},
		{Name: "an address's quota for a user", Build: alter("connection_creation_rate", 5, "user", "alice")},
	}
}
