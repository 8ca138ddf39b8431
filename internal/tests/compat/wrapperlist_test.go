package compat

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// These functions list interfaces from source text, because the tests have only Go. They rely on the layout of our own
// sources. Each fact is something that a caller may do, so a compatible change only adds facts.

// splitList splits at the commas that are outside of brackets and quotes.
func splitList(list string) (items []string) {
	var quote rune
	depth, start := 0, 0
	for i, r := range list + "," {
		switch {
		case quote != 0:
			if r == quote {
				quote = 0
			}
		case r == '"' || r == '\'':
			quote = r
		case strings.ContainsRune("([{<", r):
			depth++
		case strings.ContainsRune(")]}>", r):
			depth--
		case r == ',' && depth == 0:
			if item := strings.Join(strings.Fields(list[start:i]), " "); item != "" {
				items = append(items, item)
			}
			start = i + 1
		}
	}
	return items
}

// pythonCalls returns the shortest call of a function, each longer one with positional arguments, and the defaults.
func pythonCalls(function, parameters string) (facts []string) {
	var required, optional []string
	keywordsOnly := false
	for _, parameter := range splitList(parameters) {
		declaration, value, hasDefault := strings.Cut(parameter, "=")
		name, _, _ := strings.Cut(strings.TrimSpace(declaration), ":")
		switch {
		case name == "self":
		case name[0] == '*':
			keywordsOnly = true
			if name != "*" {
				facts = append(facts, function+" takes "+name[:strings.LastIndex(name, "*")+1])
			}
		case !hasDefault && keywordsOnly:
			required = append(required, name+"=")
		case !hasDefault:
			required = append(required, name)
		default:
			facts = append(facts, fmt.Sprintf("%s has the default (%s=%s)", function, name, strings.TrimSpace(value)))
			if !keywordsOnly {
				optional = append(optional, name)
			}
		}
	}
	for n := range len(optional) + 1 {
		facts = append(facts, fmt.Sprintf("%s(%s)", function, strings.Join(slices.Concat(required, optional[:n]), ", ")))
	}
	return facts
}

var (
	pythonDocstring = regexp.MustCompile(`(?s)""".*?"""`)
	pythonAll       = regexp.MustCompile(`(?m)^__all__ = \[([^\]]*)\]`)
	pythonMethod    = regexp.MustCompile(`(?ms)^((?:    @[^\n]*\n)*)    def ([a-z]\w*|__\w+__)\((.*?)\) -> ([^\n]*?):$`)
	pythonAttribute = regexp.MustCompile(`(?m)^ +self\.([a-z]\w*)(: [^=\n]+)? = `)
	pythonField     = regexp.MustCompile(`(?m)^    ([a-z]\w*: .*)$`)
	pytestFixture   = regexp.MustCompile(`(?m)^@pytest\.fixture(.*)\ndef (\w+)\(`)
	pytestMarker    = regexp.MustCompile(`"markers",\s*"(\w+)\((.*?)\):`)
	pytestOption    = regexp.MustCompile(`\.add(?:option|ini)\(\s*"([^"]+)"`)
)

// listPython returns the classes in __all__ with their members, and what the package adds to pytest.
func listPython(source string) (facts []string) {
	source = pythonDocstring.ReplaceAllString(source, "")
	for _, all := range pythonAll.FindAllStringSubmatch(source, -1) {
		for _, name := range splitList(all[1]) {
			name = strings.Trim(name, `"`)
			facts = append(facts, "exports "+name)
			if class := regexp.MustCompile(`(?m)^class ` + name + `(?:\((.*)\))?:\n((?: .*\n|\n)*)`).FindStringSubmatch(source); class != nil {
				facts = append(facts, listPythonClass(name, splitList(class[1]), class[2])...)
			}
			if function := regexp.MustCompile(`(?ms)^def ` + name + `\((.*?)\) -> `).FindStringSubmatch(source); function != nil {
				facts = append(facts, pythonCalls(name, function[1])...)
			}
		}
	}
	for _, m := range pytestFixture.FindAllStringSubmatch(source, -1) {
		facts = append(facts, fmt.Sprintf("pytest fixture %s(%s)", m[2], strings.Trim(m[1], "()")))
	}
	for _, m := range pytestMarker.FindAllStringSubmatch(source, -1) {
		facts = append(facts, pythonCalls("pytest marker "+m[1], m[2])...)
	}
	for _, m := range pytestOption.FindAllStringSubmatch(source, -1) {
		facts = append(facts, "pytest option "+m[1])
	}
	return facts
}

func listPythonClass(class string, bases []string, body string) (facts []string) {
	for _, base := range bases {
		facts = append(facts, class+" extends "+base)
	}
	if slices.Contains(bases, "NamedTuple") { // users may unpack it, so it cannot gain a field
		var names []string
		for _, m := range pythonField.FindAllStringSubmatch(body, -1) {
			names = append(names, m[1])
		}
		facts = append(facts, fmt.Sprintf("%s has the fields (%s)", class, strings.Join(names, ", ")))
	}
	for _, m := range pythonAttribute.FindAllStringSubmatch(body, -1) {
		facts = append(facts, fmt.Sprintf("%s has the attribute (%s%s)", class, m[1], m[2]))
	}
	for _, m := range pythonMethod.FindAllStringSubmatch(body, -1) {
		method := strings.Join(append(strings.Fields(m[1]), class+"."+m[2]), " ")
		facts = append(facts, pythonCalls(method, m[3])...)
		facts = append(facts, fmt.Sprintf("%s returns (%s)", method, m[4]))
	}
	return facts
}

var (
	javaComment    = regexp.MustCompile(`(?s)/\*.*?\*/`)
	javaPackage    = regexp.MustCompile(`(?m)^package (.*);`)
	javaType       = regexp.MustCompile(`(?m)^public (?:final )?(class|interface|@interface|enum) (\w+)([^{]*)\{`)
	javaAnnotation = regexp.MustCompile(`(?m)^(@(?:Inherited|Retention|Target))(?:\(\{?(.*?)\}?\))?$`)
	javaAttribute  = regexp.MustCompile(`(?m)^  (\S+ \w+\(\))( default .*)?;`)
	javaMember     = regexp.MustCompile(`(?m)^  public ([^(=;{]+?)(?:\(([^)]*)\)([^{;]*))? ?[{=;]`)
)

// listJava returns the public type of one source file with its members. Callers do not see the names of parameters.
func listJava(source string) (facts []string) {
	source = javaComment.ReplaceAllString(source, "")
	declaration := javaType.FindStringSubmatch(source)
	if declaration == nil {
		return nil
	}
	kind, name, supertypes := declaration[1], declaration[2], declaration[3]
	add := func(fact string) { facts = append(facts, name+": "+fact) }
	add(kind + " in " + javaPackage.FindStringSubmatch(source)[1])
	for _, super := range splitList(strings.NewReplacer(" extends ", ",", " implements ", ",").Replace(supertypes)) {
		add("is a " + super)
	}
	for _, m := range javaMember.FindAllStringSubmatch(source, -1) {
		if !strings.Contains(m[0], "(") {
			add(m[1] + ";")
			continue
		}
		var types []string
		for _, parameter := range splitList(m[2]) {
			types = append(types, parameter[:strings.LastIndex(parameter, " ")])
		}
		add(fmt.Sprintf("%s(%s)%s;", strings.ReplaceAll(m[1], "synchronized ", ""), strings.Join(types, ", "), strings.TrimRight(m[3], " ")))
	}
	if kind != "@interface" {
		return facts
	}
	for _, m := range javaAnnotation.FindAllStringSubmatch(source, -1) {
		add(m[1])
		for _, value := range splitList(m[2]) {
			add(m[1] + " " + value)
		}
	}
	var required []string
	for _, m := range javaAttribute.FindAllStringSubmatch(source, -1) {
		add(m[1] + m[2] + ";")
		if m[2] == "" {
			required = append(required, m[1])
		}
	}
	add(fmt.Sprintf("requires (%s)", strings.Join(required, ", ")))
	return facts
}
