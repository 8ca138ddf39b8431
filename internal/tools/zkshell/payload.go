package zkshell

import (
	"bytes"
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/rogpeppe/go-internal/diff"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Payload is a node's data without its secrets.
type Payload struct {
	Data    *string  `json:"data"`                  // nil if null, binary or left out
	Binary  []byte   `json:"data_base64,omitempty"` // if it is not UTF-8
	LeftOut []string `json:"left_out,omitempty"`    // keys, or zkmeta.WholePayload
	Means   string   `json:"means,omitempty"`
	Problem string   `json:"problem,omitempty"` // why Kafka cannot use it; starts with a finding's name
}

func newPayload(p string, data []byte) Payload {
	var v Payload
	clean := data
	for _, rest := range chroots(p) {
		if clean, v.LeftOut = zkmeta.Redact(rest, data); v.LeftOut != nil {
			break
		}
	}
	switch {
	case clean == nil, v.secret():
	case utf8.Valid(clean):
		v.Data = new(string(clean))
	default:
		v.Binary = clean
	}
	means, err := meaning(p, data)
	switch bad, ok := errors.AsType[*zkpaths.PayloadError](err); {
	case !ok:
		v.Means, v.Problem = means, fatalSettings(p, clean)
	case v.LeftOut != nil: // the reason may quote a secret
		v.Problem = bad.Kind()
	default:
		v.Problem = bad.Kind() + ": " + bad.Reason
	}
	return v
}

// fatalSettings returns the problem of a configuration over which brokers exit at startup, or "".
func fatalSettings(p string, data []byte) string {
	if _, isConfig := ConfigEntity(p); !isConfig {
		return ""
	}
	config, _ := zkpaths.DecodeConfig(p, data) // meaning reports the error
	bad := zkmeta.FatalSettingsAt(p, config)
	if bad == nil {
		return ""
	}
	return "fatal-setting: brokers exit at startup over " + strings.Join(slicesx.Map(bad, zkmeta.FatalSetting.String), ", and over ")
}

func (v *Payload) secret() bool { return slices.Contains(v.LeftOut, zkmeta.WholePayload) }

// numberList matches a list of numbers in indented JSON, where no string has a line break.
var numberList = regexp.MustCompile(`\[\n[-\d,\s]+\]`)

// Layout returns the data as lines. JSON is indented, with each replica list on one line.
func (v *Payload) Layout() string {
	switch {
	case v == nil:
		return ""
	case v.secret():
		return "(left out)\n"
	case v.Binary != nil:
		return report.Printable(string(v.Binary)) + "\n"
	case v.Data == nil:
		return "(null data)\n"
	case *v.Data == "":
		return "(empty data)\n"
	}
	var indented bytes.Buffer
	if nestsDeeply(*v.Data) || json.Indent(&indented, []byte(*v.Data), "", "  ") != nil {
		return PrintableLines(*v.Data)
	}
	return PrintableLines(numberList.ReplaceAllStringFunc(strings.TrimSpace(indented.String()), func(list string) string {
		return strings.Join(strings.Fields(list), "")
	}))
}

// nestsDeeply reports whether indenting would make a text many times longer. Brackets in strings count too.
func nestsDeeply(text string) bool {
	const most = 16
	depth := 0
	for i := 0; i < len(text) && depth <= most; i++ {
		switch text[i] {
		case '[', '{':
			depth++
		case ']', '}':
			depth = max(depth-1, 0)
		}
	}
	return depth > most
}

// PrintableLines escapes all control characters but line breaks, and ends the last line.
func PrintableLines(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		b.WriteString(report.Printable(strings.TrimSuffix(line, "\n")) + "\n")
	}
	return b.String()
}

// words returns the lines that explain the payload. The first starts with label.
func (v *Payload) words(label string) (text string) {
	switch {
	case v == nil:
		return ""
	case v.Problem != "":
		text = wrap(label, "This payload is not valid: "+v.Problem)
	case v.Means != "":
		text = wrap(label, v.Means)
	}
	if v.secret() {
		text += "the payload may have secrets; \"zk get --raw\" prints it\n"
	} else if v.LeftOut != nil {
		text += wrap("left out: ", humanize.List(v.LeftOut)+`; "zk get --raw" prints secrets`)
	}
	return text
}

func wrap(label, text string) string {
	return strings.TrimSuffix(report.Wrap(label, strings.Repeat(" ", len(label)), text), "\n") + "\n"
}

// difference returns the changed lines with some context. Nil is a missing node.
func difference(before, after *Payload) string {
	const headerLines = 4
	lines := slices.Collect(strings.Lines(string(diff.Diff("", []byte(before.Layout()), "", []byte(after.Layout())))))
	var b strings.Builder
	for _, line := range lines[min(headerLines, len(lines)):] {
		if line[0] == '@' {
			line = " ...\n"
		}
		b.WriteString(line[:1] + " " + line[1:])
	}
	return b.String()
}

// FromFile removes what editors and shells add to the text of one of Kafka's
// payloads: a byte order mark, UTF-16 and the last line break. The data of other
// paths is returned as it is.
func FromFile(p string, data []byte) []byte {
	if means, err := meaning(p, nil); means == "" && err == nil {
		return data
	}
	if text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data); err == nil {
		data = text
	}
	return bytes.TrimRight(data, "\r\n")
}
