package authorizer

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/security/acls"
)

// groupRules reads rules such as "group/user", with "!" before a DENY rule.
func groupRules(text string) (all Listing) {
	for word := range strings.FieldsSeq(text) {
		word, deny := strings.CutPrefix(word, "!")
		group, user, _ := strings.Cut(word, "/")
		all = append(all, acls.Binding{Pattern: acls.Pattern{Type: kmsg.ACLResourceTypeGroup, Name: group},
			Entry: acls.Entry{Principal: "User:" + user, Host: "*", Operation: kmsg.ACLOperationRead, Deny: deny}})
	}
	return all
}

func TestBackupRestoresLetters(t *testing.T) {
	for _, tc := range []struct{ name, listed, backup, want, restored, doubtful string }{
		{"no backup", "g/a !g/M?ller", "", "g/a !g/M?ller", "", "!g/M?ller"},
		{"a principal", "g/a !g/M?ller", "!g/Müller g/removed", "g/a !g/Müller", "!g/Müller", ""},
		{"a resource and a principal", "gr??e/?", "größe/𠮷", "größe/𠮷", "größe/𠮷", ""},
		{"a real question mark", "why?/a", "why?/a", "why?/a", "", ""},
		{"two that look alike", "g/M?ller g/M?ller", "g/Möller g/Müller", "g/Möller g/Müller", "g/Möller g/Müller", ""},
		{"two resources that look alike", "gr?n/a gr?n/b", "grün/a grön/b", "grön/b grün/a", "grün/a grön/b", ""},
		{"one of them was removed", "g/M?ller", "g/Möller g/Müller", "g/M?ller", "", "g/M?ller"},
		{"one of them was added", "!g/M?ller !g/M?ller", "!g/Müller", "!g/M?ller", "", "!g/M?ller"},
		{"the backup has another permission", "!g/M?ller", "g/Müller", "!g/M?ller", "", "!g/M?ller"},
		{"the backup has another resource", "g/M?ller", "h/Müller", "g/M?ller", "", "g/M?ller"},
		{"Java replaces no ASCII letter", "g/M?ller", "g/Miller", "g/M?ller", "", "g/M?ller"},
		{"the backup's rule is listed too", "g/Müller g/M?ller", "g/Müller", "g/Müller g/M?ller", "", "g/M?ller"},
		{"converted from Latin-1", "g/ü?", "g/üł g/öł", "g/üł", "g/üł", ""},
		{"two that claim one", "g/ü? g/??", "g/üł", "g/ü? g/??", "", "g/ü? g/??"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			backup, _ := groupRules(tc.backup).Resolve(new(acls.Set))
			set, letters := groupRules(tc.listed).Resolve(backup)
			var got []acls.Binding
			for _, p := range set.Patterns() {
				got = append(got, slicesx.Map(set.Entries(p), func(e acls.Entry) acls.Binding { return acls.Binding{Pattern: p, Entry: e} })...)
			}
			if !slices.Equal(got, groupRules(tc.want)) || !slices.Equal(letters.Restored, groupRules(tc.restored)) || !slices.Equal(letters.Doubtful, groupRules(tc.doubtful)) {
				t.Errorf("got %v and %+v", got, letters)
			}
		})
	}
}
