package servecmd

import (
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/ports/requestfault"
)

func TestManualListsEveryFault(t *testing.T) {
	page, err := os.ReadFile("../../../docs/faults.md")
	if err != nil {
		t.Fatal(err)
	}
	operations, http, _ := strings.Cut(string(page), "\n## HTTP\n")
	operations, _, _ = strings.Cut(operations, "\n## What a fault waits for\n") // its table names them again
	var ops, fields []string
	for _, op := range allFaultOps {
		ops = append(ops, op.Op)
	}
	for _, body := range []any{brokers.FaultRequest{}, requestfault.Request{}} {
		for field := range reflect.TypeOf(body).Fields() {
			if field.IsExported() {
				fields = append(fields, strings.TrimSuffix(field.Tag.Get("json"), ",omitempty"))
			}
		}
	}
	for section, want := range map[string][]string{operations: ops, http: fields} {
		slices.Sort(want)
		want = slices.Compact(want)
		if got := namesInFirstColumn(section); !slices.Equal(got, want) {
			t.Errorf("docs/faults.md lists %v, want %v", got, want)
		}
	}
}

// namesInFirstColumn returns the words in code font that begin the rows of the tables in text, sorted.
func namesInFirstColumn(text string) (names []string) {
	for _, row := range regexp.MustCompile("(?m)^\\| `([^|]+)` \\|").FindAllStringSubmatch(text, -1) {
		names = append(names, strings.Split(row[1], "`, `")...)
	}
	slices.Sort(names)
	return names
}
