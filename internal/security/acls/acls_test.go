package acls

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const topic = kmsg.ACLResourceTypeTopic

var alice = Client{Principal: "User:alice", Host: "192.0.2.1"}

// setOf returns ACLs for topics: "!" denies, and a name that ends in "..." is a prefix.
func setOf(op kmsg.ACLOperation, names string) *Set {
	lists := map[Pattern]List{}
	for name := range strings.FieldsSeq(names) {
		p, e := Pattern{Type: topic}, Entry{Principal: alice.Principal, Host: Wildcard, Operation: op}
		name, e.Deny = strings.CutPrefix(name, "!")
		p.Name, p.Prefixed = strings.CutSuffix(name, "...")
		lists[p] = List{Entries: append(lists[p].Entries, e)}
	}
	return new(Set).With(lists)
}

func TestPatterns(t *testing.T) {
	const write = kmsg.ACLOperationWrite
	type result struct{ abc, any, abcIfOpen, anyIfOpen bool }
	for names, want := range map[string]result{
		"":             {false, false, true, true},
		"abc":          {true, true, true, true},
		"ab":           {false, true, true, true},
		"abc...":       {true, true, true, true},
		"abcd...":      {false, true, true, true},
		"*...":         {false, true, true, true},
		"*":            {true, true, true, true},
		"* !a...":      {false, true, false, true},
		"abc !*":       {false, false, false, false},
		"abc !abc":     {false, false, false, true},
		"ab... !a...":  {false, false, false, true},
		"a... !ab...":  {false, true, false, true},
		"abc... !abc":  {false, true, false, true},
		"abc !abcd...": {true, true, true, true},
	} {
		s, closed, open := setOf(write, names), Policy{}, Policy{AllowIfNoACL: true}
		got := result{closed.Allows(s, alice, write, topic, "abc"), closed.AllowsAny(s, alice, write, topic),
			open.Allows(s, alice, write, topic, "abc"), open.AllowsAny(s, alice, write, topic)}
		if got != want {
			t.Errorf("%q: got %+v, want %+v", names, got, want)
		}
		if closed.Allows(s, alice, write, kmsg.ACLResourceTypeGroup, "abc") || closed.AllowsAny(s, alice, write, kmsg.ACLResourceTypeGroup) {
			t.Errorf("%q applies to groups", names)
		}
		if !(Policy{SuperUsers: []string{alice.Principal}}).Allows(s, alice, write, topic, "abc") {
			t.Errorf("%q stops a super user", names)
		}
	}
}

func TestImpliedOperations(t *testing.T) {
	implied := map[string]string{"READ": "DESCRIBE", "WRITE": "DESCRIBE", "DELETE": "DESCRIBE", "ALTER": "DESCRIBE", "ALTER_CONFIGS": "DESCRIBE_CONFIGS"}
	for stored := kmsg.ACLOperationAll; stored <= kmsg.ACLOperationDescribeTokens; stored++ {
		for op := kmsg.ACLOperationRead; op <= kmsg.ACLOperationDescribeTokens; op++ {
			same := stored == op || stored == kmsg.ACLOperationAll
			if got := (Policy{}).Allows(setOf(stored, "t"), alice, op, topic, "t"); got != (same || implied[stored.String()] == op.String()) {
				t.Errorf("Allow %s: %s is allowed: %t", stored, op, got)
			}
			if got := (Policy{}).Allows(setOf(kmsg.ACLOperationAll, "*").With(setOf(stored, "!t").lists), alice, op, topic, "t"); got == same {
				t.Errorf("Deny %s: %s is allowed: %t", stored, op, got)
			}
		}
	}
}

func TestFilter(t *testing.T) {
	s := setOf(kmsg.ACLOperationRead, "* a... ab !ab... b")
	for _, c := range []struct {
		edit func(*Filter)
		want int
	}{
		{func(*Filter) {}, 5},
		{func(f *Filter) { f.Name = new("ab") }, 2},
		{func(f *Filter) { f.Name = new(Wildcard) }, 1},
		{func(f *Filter) { f.Name, f.PatternType = new("ab"), kmsg.ACLResourcePatternTypeMatch }, 4},
		{func(f *Filter) { f.PatternType = kmsg.ACLResourcePatternTypeLiteral }, 3},
		{func(f *Filter) { f.Type = kmsg.ACLResourceTypeGroup }, 0},
		{func(f *Filter) { f.Principal = new(AnyUser) }, 0},
		{func(f *Filter) { f.Host = &alice.Host }, 0},
		{func(f *Filter) { f.Operation = kmsg.ACLOperationAll }, 0},
		{func(f *Filter) { f.Permission = kmsg.ACLPermissionTypeDeny }, 1},
	} {
		f := Filter{Type: kmsg.ACLResourceTypeAny, PatternType: kmsg.ACLResourcePatternTypeAny, Operation: kmsg.ACLOperationAny, Permission: kmsg.ACLPermissionTypeAny}
		c.edit(&f)
		got := 0
		for _, p := range s.Patterns() {
			if f.Matches(Binding{p, s.Entries(p)[0]}) {
				got++
			}
		}
		if got != c.want {
			t.Errorf("%+v matches %d ACLs, want %d", f, got, c.want)
		}
	}
}
