package dumptest

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/metadatalog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// File is the name of the tool's output, in the folder of the files it describes.
const File = "dump.txt"

var (
	recordLine = regexp.MustCompile(`(?m)^\| offset: (\d+) .*? payload: (.*)$`)
	skipped    = regexp.MustCompile(`BROKER|CONTROLLER|NO_OP`)
)

// Match compares the files in dir with their dump record by record, and adds the
// types that occur to seen. Skipped records are compared without their data.
func Match(t testing.TB, dir string, seen map[string]bool) {
	t.Helper()
	dump, err := os.ReadFile(filepath.Join(dir, File))
	if err != nil {
		t.Fatal(err)
	}
	sections := strings.Split("\n"+string(dump), "\nDumping ")[1:]
	if len(sections) == 0 {
		t.Fatalf("the dump in %s names no file", dir)
	}
	for _, section := range sections {
		name, _, _ := strings.Cut(section, "\n")
		lines := recordLine.FindAllStringSubmatch(section, -1)
		records, err := metadatalog.Records(filepath.Join(dir, name))
		if err != nil || len(records) != len(lines) {
			t.Fatalf("%s: read %d records, %v; Kafka has %d", name, len(records), err, len(lines))
		}
		for i, r := range records {
			var want metadatalog.Record
			if err := json.Unmarshal([]byte(lines[i][2]), &want); err != nil {
				t.Fatalf("%s: %v", lines[i][0], err)
			}
			want.Offset, _ = strconv.ParseInt(lines[i][1], 10, 64)
			if skipped.MatchString(want.Type) {
				want.Data = nil
			}
			if got, want := canonical(r), canonical(want); got != want {
				t.Errorf("%s:\n got %s\nwant %s", name, got, want)
			}
			seen[r.Type] = true
		}
	}
}

// canonical returns a record as JSON with sorted, lower-case keys and without nulls.
func canonical(r metadatalog.Record) string {
	text, err := json.Marshal(plain(reflect.ValueOf(r)))
	if err != nil {
		panic(err)
	}
	return string(text)
}

func plain(v reflect.Value) any {
	if !v.IsValid() || v.Kind() == reflect.Slice && v.IsNil() {
		return nil
	}
	switch x := v.Interface().(type) {
	case kafka.TopicID:
		return x.String()
	case []byte:
		return x
	}
	object := map[string]any{}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return plain(v.Elem())
	case reflect.Slice:
		list := make([]any, v.Len())
		for i := range list {
			list[i] = plain(v.Index(i))
		}
		return list
	case reflect.Struct:
		for field, value := range v.Fields() {
			// Kafka omits a tagged field that has its default.
			if field.Name != "LeaderRecoveryState" || !value.IsZero() {
				put(object, field.Name, value)
			}
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			put(object, fmt.Sprint(key), value)
		}
	default:
		return v.Interface()
	}
	return object
}

func put(object map[string]any, key string, value reflect.Value) {
	if p := plain(value); p != nil {
		object[strings.ToLower(key)] = p
	}
}
