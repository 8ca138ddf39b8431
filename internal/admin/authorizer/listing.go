package authorizer

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
	"github.com/zkcontroller/zkcontroller/internal/security/acls"
)

// The lines of kafka-acls.sh --list. Kafka 3 prints the first form of each. Older releases print the
// second, and those before 2.0 have no pattern type.
var (
	resourceLines = []*regexp.Regexp{
		regexp.MustCompile("^Current ACLs for resource `ResourcePattern\\(resourceType=(?P<type>\\w+), name=(?P<name>.+), patternType=(?P<pattern>LITERAL|PREFIXED)\\)`:$"),
		regexp.MustCompile("^Current ACLs for resource `(?P<type>\\w+):(?:(?P<pattern>LITERAL|PREFIXED):)?(?P<name>.+)`:$"),
	}
	entryLines = []*regexp.Regexp{
		regexp.MustCompile(`^\(principal=(?P<principal>[^:\s]+:.*), host=(?P<host>\S+), operation=(?P<operation>\w+), permissionType=(?P<permission>ALLOW|DENY)\)$`),
		regexp.MustCompile(`^(?P<principal>[^:\s]+:.*) has (?P<permission>Allow|Deny) permission for operations: (?P<operation>\w+) from hosts: (?P<host>\S+)$`),
	}
	// noiseLine matches what the tool, Java and ssh print beside a complete list.
	noiseLine = regexp.MustCompile(`^($|SLF4J(\(\w\))?: |log4j:WARN |Picked up \w+: |Warning: support for ACL configuration |\[[\d :,.-]+\] (INFO|WARN) |(Shared c|C)onnection to \S+ closed\.$)`)
	// ruleText is in every rule and heading. A second one shows that two lines have run together.
	ruleText = regexp.MustCompile(`Current ACLs for|\(principal=| permission for operations:`)
	newline  = regexp.MustCompile(`\r*\n|\r`)
)

// Listing has the ACLs that kafka-acls.sh --list has printed, one for each line. Different ACLs can
// be printed alike; see Resolve.
type Listing []acls.Binding

// ParseListing reads the output of kafka-acls.sh --list. It fails at a line that it does not
// understand, which could be a DENY rule.
func ParseListing(data []byte) (Listing, error) {
	var all Listing
	var current acls.Pattern
	bare := 0 // the line of a heading that has no rule yet
	for i, line := range newline.Split(string(propfile.Text(data)), -1) {
		line = strings.TrimSpace(line)
		if strings.ContainsFunc(line, garbled) && !noiseLine.MatchString(line) {
			return nil, fmt.Errorf("line %d is not plain UTF-8 text: %.120q; remove any color codes, and convert another encoding with iconv -f ENCODING -t UTF-8", i+1, line)
		}
		rules := len(ruleText.FindAllString(line, 2))
		if rules == 0 && noiseLine.MatchString(line) {
			continue
		}
		if p, ok := parseResource(line); ok && rules == 1 {
			if bare > 0 {
				break
			}
			current, bare = p, i+1
			continue
		}
		e, ok := parseEntry(line)
		if !ok || rules != 1 || current.Name == "" {
			return nil, fmt.Errorf("line %d is not from a complete list of ACLs: %.120q; correct it, or remove it if it is no rule", i+1, line)
		}
		all = append(all, acls.Binding{Pattern: current, Entry: e})
		bare = 0
	}
	if bare > 0 {
		return nil, fmt.Errorf("line %d names a resource, but no rule follows; the list may be cut off", bare)
	}
	if len(all) == 0 {
		return nil, errors.New("it has no ACL, as when kafka-acls.sh has failed or the broker was restarted after the loss")
	}
	return all, nil
}

// garbled reports whether r would make a rule match nobody.
func garbled(r rune) bool { return r == utf8.RuneError || unicode.IsControl(r) && r != '\t' }

func parseResource(line string) (acls.Pattern, bool) {
	field := fieldsOf(resourceLines, line)
	t, _ := kmsg.ParseACLResourceType(field["type"])
	p := acls.Pattern{Type: t, Name: field["name"], Prefixed: field["pattern"] == "PREFIXED"}
	return p, storable(p)
}

func parseEntry(line string) (acls.Entry, bool) {
	field := fieldsOf(entryLines, line)
	op, _ := kmsg.ParseACLOperation(field["operation"])
	e := acls.Entry{Principal: field["principal"], Host: field["host"], Operation: op, Deny: strings.EqualFold(field["permission"], "deny")}
	return e, operationNames[op] != ""
}

// fieldsOf returns the named groups of the first form that matches line, or nil.
func fieldsOf(forms []*regexp.Regexp, line string) map[string]string {
	for _, form := range forms {
		if values := form.FindStringSubmatch(line); values != nil {
			fields := map[string]string{}
			for i, name := range form.SubexpNames() {
				fields[name] = values[i]
			}
			return fields
		}
	}
	return nil
}
