package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
	"unicode"

	"go.yaml.in/yaml/v3"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func hasEscapes(text string) bool {
	return strings.ContainsFunc(text, func(r rune) bool { return r != '\n' && !unicode.IsGraphic(r) })
}

func TestReassignEscapesZnodes(t *testing.T) {
	b := treetest.Healthy()
	b.Set(zkpaths.ReassignPartitions, []byte(`{"version":1,"partitions":[{"topic":"x\u001b[2J\u009b\u202e\nforged","partition":0,"replicas":[1]}]}`))
	b.Controller(1000) // a broker as the controller would be asked, at its made-up address
	address := treetest.Serve(t, b.Tree)
	for _, line := range []string{"list", "list -o json", "list -o yaml", "cancel --dry-run", "execute --dry-run --reassignment-json-file -"} {
		tool := testenv.Command(t.Context(), "zkcontroller", strings.Fields("reassign "+line+" --zookeeper "+address)...)
		tool.Stdin, tool.Env = strings.NewReader(movePay("11,12")), append(os.Environ(), "GORACE=atexit_sleep_ms=0")
		if out, err := tool.CombinedOutput(); hasEscapes(string(out)) || !bytes.Contains(out, []byte(`\nforged`)) {
			t.Errorf("%s: %v: %q", line, err, out)
		}
	}
}

func TestEscapedDataKeepsItsValues(t *testing.T) {
	want := map[string]any{"plain": "é😀", "key\u202e": "\u202e", "lines": "a\u200b\nb\n", "all": "\\\x1b\x7f\u0085\u009b\u2028\ufeff\U000e0041"}
	for format, decode := range map[string]func([]byte, any) error{"json": json.Unmarshal, "yaml": yaml.Unmarshal} {
		var out bytes.Buffer
		var got map[string]any
		err := errors.Join(cmdutil.PrintData(&out, format, want, nil, nil), decode(out.Bytes(), &got))
		if err != nil || hasEscapes(out.String()) || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v: %q", format, err, &out)
		}
	}
}

func TestErrorTextKeepsOnlyItsOwnLines(t *testing.T) {
	forged := errors.New("a\nb")
	err := cmdutil.WithCode(1, fmt.Errorf("%w: %w\x1b", forged, report.WithLines(errors.Join(forged, cmdutil.ErrSilent), "next:", "  c\nd")))
	if got, want := report.ErrorText(err), `a\nb: a\nb`+"\nalready reported\nnext:\n"+`  c\nd\x1b`; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
