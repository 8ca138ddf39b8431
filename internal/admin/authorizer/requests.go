package authorizer

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/security/acls"
	"github.com/zkcontroller/zkcontroller/kafka"
)

var errInvalidFilter = apierror.New(kafka.InvalidRequest, "the filter has an unknown resource type, pattern type, operation or permission type")

// Check returns the error for a client if an ACL must not be created.
type Check = func(acls.Binding) error

// PrefixedSince is the protocol version, and the release, from which brokers read prefixed patterns.
var PrefixedSince = kafka.ProtocolVersion{Major: 2, IV: 1}

// CheckPrefixed refuses a prefixed ACL if the node that who names has an older protocol version.
func CheckPrefixed(acl acls.Binding, who string, version kafka.ProtocolVersion) error {
	if acl.Prefixed && version.Less(PrefixedSince) {
		return apierror.New(kafka.UnsupportedVersion, "Adding ACLs on prefixed resource patterns requires inter.broker.protocol.version of %v or greater, "+
			"and %s has %v; use literal patterns", PrefixedSince, who, version)
	}
	return nil
}

// Answer answers a DescribeAcls, CreateAcls or DeleteAcls request that has been authorized.
// If a is nil, the answer is SECURITY_DISABLED. check is called for each new ACL, and may be nil.
func (a *Authorizer) Answer(ctx context.Context, req kmsg.Request, check Check) (kmsg.Response, error) {
	if a == nil {
		why := apierror.NoAuthorizer
		if kmsg.Key(req.Key()) != kmsg.DescribeACLs {
			why.Message = "No Authorizer is configured."
		}
		return apierror.ACLs(req, why), nil
	}
	switch req := req.(type) {
	case *kmsg.DescribeACLsRequest:
		return a.describeACLs(req), nil
	case *kmsg.CreateACLsRequest:
		return a.createACLs(ctx, req, check), ctx.Err()
	case *kmsg.DeleteACLsRequest:
		return a.deleteACLs(ctx, req), ctx.Err()
	}
	return nil, fmt.Errorf("%s is not about ACLs", kmsg.NameForKey(req.Key()))
}

// patternType returns t, or LITERAL for version 0, which has no such field.
func patternType(version int16, t kmsg.ACLResourcePatternType) kmsg.ACLResourcePatternType {
	if version == 0 {
		return kmsg.ACLResourcePatternTypeLiteral
	}
	return t
}

// describeACLs returns the ACLs that are in force on this node.
func (a *Authorizer) describeACLs(req *kmsg.DescribeACLsRequest) kmsg.Response {
	filter := acls.Filter{Type: req.ResourceType, Name: req.ResourceName, PatternType: patternType(req.Version, req.ResourcePatternType),
		Principal: req.Principal, Host: req.Host, Operation: req.Operation, Permission: req.PermissionType}
	if !filter.Valid() {
		return apierror.ACLs(req, apierror.RowOf(errInvalidFilter))
	}
	resp, set := req.ResponseKind().(*kmsg.DescribeACLsResponse), a.current()
	for _, p := range set.Patterns() {
		row := kmsg.DescribeACLsResponseResource{ResourceType: p.Type, ResourceName: p.Name, ResourcePatternType: p.PatternType()}
		for _, e := range set.Entries(p) {
			if filter.Matches(acls.Binding{Pattern: p, Entry: e}) {
				row.ACLs = append(row.ACLs, kmsg.DescribeACLsResponseResourceACL{Principal: e.Principal, Host: e.Host, Operation: e.Operation, PermissionType: e.Permission()})
			}
		}
		if len(row.ACLs) > 0 {
			resp.Resources = append(resp.Resources, row)
		}
	}
	return resp
}

func (a *Authorizer) createACLs(ctx context.Context, req *kmsg.CreateACLsRequest, check Check) kmsg.Response {
	resp := apierror.ACLs(req, apierror.RowOf(errUnknownElement)).(*kmsg.CreateACLsResponse)
	var bindings []acls.Binding
	var rows []*kmsg.CreateACLsResponseResult
	for i, c := range req.Creations {
		t := patternType(req.Version, c.ResourcePatternType)
		b := acls.Binding{Pattern: acls.Pattern{Type: c.ResourceType, Name: c.ResourceName, Prefixed: t == kmsg.ACLResourcePatternTypePrefixed},
			Entry: acls.Entry{Principal: c.Principal, Host: c.Host, Operation: c.Operation, Deny: c.PermissionType == kmsg.ACLPermissionTypeDeny}}
		if b.PatternType() != t || b.Permission() != c.PermissionType {
			continue
		}
		row := &resp.Results[i]
		if check != nil {
			if err := check(b); err != nil {
				row.ErrorCode, row.ErrorMessage = apierror.Fields(err)
				continue
			}
		}
		bindings, rows = append(bindings, b), append(rows, row)
	}
	for i, err := range a.Create(ctx, bindings...) {
		rows[i].ErrorCode, rows[i].ErrorMessage = apierror.Fields(err)
	}
	return resp
}

// deleteACLs lists each removed ACL under the first filter that matches it.
func (a *Authorizer) deleteACLs(ctx context.Context, req *kmsg.DeleteACLsRequest) kmsg.Response {
	if err := a.Sync(ctx); err != nil { // another node may just have created a matching ACL
		return apierror.ACLs(req, apierror.RowOf(err))
	}
	resp := req.ResponseKind().(*kmsg.DeleteACLsResponse)
	resp.Results = make([]kmsg.DeleteACLsResponseResult, len(req.Filters))
	filters := make([]acls.Filter, len(req.Filters))
	for i, f := range req.Filters {
		filters[i] = acls.Filter{Type: f.ResourceType, Name: f.ResourceName, PatternType: patternType(req.Version, f.ResourcePatternType),
			Principal: f.Principal, Host: f.Host, Operation: f.Operation, Permission: f.PermissionType}
		if !filters[i].Valid() { // such a filter matches nothing
			resp.Results[i].ErrorCode, resp.Results[i].ErrorMessage = apierror.Fields(errInvalidFilter)
		}
	}
	set := a.current()
	index := set.Index(filters)
	patterns := slicesx.Filter(set.Patterns(), index.Selects)
	removed := map[acls.Pattern][]acls.Entry{}
	firstMatch := map[acls.Binding]int{}
	failures := a.updateAll(ctx, patterns, func(p acls.Pattern, entries []acls.Entry) []acls.Entry {
		return slices.DeleteFunc(entries, func(e acls.Entry) bool {
			b := acls.Binding{Pattern: p, Entry: e}
			first, matched := index.First(b)
			if _, again := firstMatch[b]; matched && !again {
				firstMatch[b] = first
				removed[p] = append(removed[p], e)
			}
			return matched
		})
	})
	for _, p := range patterns {
		if err := failures[p]; err != nil {
			for i := range index.Selecting(p) {
				resp.Results[i].ErrorCode, resp.Results[i].ErrorMessage = apierror.Fields(err)
			}
			continue
		}
		for _, e := range removed[p] {
			row := &resp.Results[firstMatch[acls.Binding{Pattern: p, Entry: e}]]
			row.MatchingACLs = append(row.MatchingACLs, kmsg.DeleteACLsResponseResultMatchingACL{ResourceType: p.Type, ResourceName: p.Name,
				ResourcePatternType: p.PatternType(), Principal: e.Principal, Host: e.Host, Operation: e.Operation, PermissionType: e.Permission()})
		}
	}
	return resp
}
