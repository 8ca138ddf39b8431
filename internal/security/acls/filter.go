package acls

import "github.com/twmb/franz-go/pkg/kmsg"

// Filter selects ACLs. A nil string and the value ANY match everything.
type Filter struct {
	Type        kmsg.ACLResourceType
	Name        *string
	PatternType kmsg.ACLResourcePatternType // MATCH selects all patterns that apply to Name
	Principal   *string
	Host        *string
	Operation   kmsg.ACLOperation
	Permission  kmsg.ACLPermissionType
}

// Valid reports whether all enumerations have known values.
func (f Filter) Valid() bool {
	return f.Type >= kmsg.ACLResourceTypeAny && f.Type <= kmsg.ACLResourceTypeUser &&
		f.PatternType >= kmsg.ACLResourcePatternTypeAny && f.PatternType <= kmsg.ACLResourcePatternTypePrefixed &&
		f.Operation >= kmsg.ACLOperationAny && f.Operation <= kmsg.ACLOperationDescribeTokens &&
		f.Permission >= kmsg.ACLPermissionTypeAny && f.Permission <= kmsg.ACLPermissionTypeAllow
}

// MatchesPattern reports whether f can select ACLs of p.
func (f Filter) MatchesPattern(p Pattern) bool {
	switch {
	case f.Type != kmsg.ACLResourceTypeAny && f.Type != p.Type:
		return false
	case f.PatternType == kmsg.ACLResourcePatternTypeMatch:
		return f.Name == nil || p.covers(*f.Name)
	}
	return (f.PatternType == kmsg.ACLResourcePatternTypeAny || f.PatternType == p.PatternType()) && matches(f.Name, p.Name)
}

// Matches reports whether f selects b. Wildcards in b's entry are compared as text.
func (f Filter) Matches(b Binding) bool {
	return f.MatchesPattern(b.Pattern) && matches(f.Principal, b.Principal) && matches(f.Host, b.Host) &&
		(f.Operation == kmsg.ACLOperationAny || f.Operation == b.Operation) &&
		(f.Permission == kmsg.ACLPermissionTypeAny || f.Permission == b.Permission())
}

func matches(filter *string, s string) bool { return filter == nil || *filter == s }
