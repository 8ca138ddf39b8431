package authorizer

import (
	"slices"
	"strings"
	"unicode"

	"github.com/zkcontroller/zkcontroller/internal/security/acls"
)

// Letters says what became of the listed ACLs that have a question mark in their principal or resource.
// Java prints one for each letter that the locale lacks, and such an ACL matches nobody.
type Letters struct {
	Restored []acls.Binding // taken from the backup, with other letters than in the list
	Doubtful []acls.Binding // as listed
}

// Resolve returns the listed ACLs. It replaces those with question marks by the backup's, if these
// would be printed the same way and as many times. Otherwise ACLs were added or removed after the
// backup, and nothing shows which.
func (l Listing) Resolve(backup *acls.Set) (*acls.Set, Letters) {
	times := map[acls.Binding]int{}
	for _, b := range l {
		times[b]++
	}
	originals := findOriginals(times, backup)
	claims := map[acls.Binding]int{}
	for _, found := range originals {
		for _, b := range found {
			claims[b]++
		}
	}
	var letters Letters
	lists := map[acls.Pattern]acls.List{}
	add := func(b acls.Binding) {
		lists[b.Pattern] = acls.List{Entries: append(lists[b.Pattern].Entries, b.Entry)}
	}
	done := map[acls.Binding]bool{}
	for _, listed := range l {
		if done[listed] {
			continue
		}
		done[listed] = true
		found := originals[listed]
		shared := slices.ContainsFunc(found, func(b acls.Binding) bool { return claims[b] > 1 })
		switch {
		case !hasQuestionMark(listed):
			add(listed)
		case len(found) != times[listed] || shared:
			add(listed)
			letters.Doubtful = append(letters.Doubtful, listed)
		default:
			for _, b := range found {
				add(b)
				if b != listed {
					letters.Restored = append(letters.Restored, b)
				}
			}
		}
	}
	return new(acls.Set).With(lists), letters
}

// findOriginals returns, for each listed ACL with a question mark, the backup's ACLs that it may stand for.
func findOriginals(listed map[acls.Binding]int, backup *acls.Set) map[acls.Binding][]acls.Binding {
	byASCII := map[acls.Binding][]acls.Binding{}
	for _, p := range backup.Patterns() {
		for _, e := range backup.Entries(p) {
			b := acls.Binding{Pattern: p, Entry: e}
			listedIntact := listed[b] > 0 && !hasQuestionMark(b)
			if key := inASCII(b); hasQuestionMark(key) && !listedIntact && !slices.Contains(byASCII[key], b) {
				byASCII[key] = append(byASCII[key], b)
			}
		}
	}
	originals := map[acls.Binding][]acls.Binding{}
	for b := range listed {
		if !hasQuestionMark(b) {
			continue
		}
		for _, old := range byASCII[inASCII(b)] {
			if keepsLetters(b.Name, old.Name) && keepsLetters(b.Principal, old.Principal) {
				originals[b] = append(originals[b], old)
			}
		}
	}
	return originals
}

func hasQuestionMark(b acls.Binding) bool {
	return strings.Contains(b.Name, "?") || strings.Contains(b.Principal, "?")
}

// inASCII returns b as Java prints it in an ASCII locale.
func inASCII(b acls.Binding) acls.Binding {
	replace := func(r rune) rune {
		if r > unicode.MaxASCII {
			return '?'
		}
		return r
	}
	b.Name, b.Principal = strings.Map(replace, b.Name), strings.Map(replace, b.Principal)
	return b
}

// keepsLetters reports whether two texts of one length differ only where listed has a question mark.
// A list that was converted from Latin-1, or corrected in part, has some letters and lacks others.
func keepsLetters(listed, original string) bool {
	return slices.EqualFunc([]rune(listed), []rune(original), func(x, y rune) bool { return x == y || x == '?' })
}
