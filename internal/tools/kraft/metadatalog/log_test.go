package metadatalog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
)

const recorded = "testdata/kafka-3.9.1/migration"

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T { check(err); return v }

func recordedTree(name string) *zkmeta.Tree {
	var payloads map[string]string
	check(json.Unmarshal(must(os.ReadFile(filepath.Join(recorded, name))), &payloads))
	tree := zkmeta.NewTree()
	for path, data := range payloads {
		tree.Put(zkmeta.Znode{Path: path, Data: []byte(data)})
	}
	return tree
}

// copyOfRecorded returns a copy of the recorded log that a test may damage.
func copyOfRecorded(t *testing.T) (dir string, segments, checkpoints []logFile) {
	dir = t.TempDir()
	check(os.CopyFS(dir, os.DirFS(recorded)))
	segments, checkpoints, err := listFiles(dir)
	if len(segments) < 3 || len(checkpoints) < 2 {
		t.Fatalf("the recording has too few files: %v, %v, %v", segments, checkpoints, err)
	}
	return dir, segments, checkpoints
}

// encode returns a record of version 0 without tagged fields.
func encode(key byte, values ...any) []byte {
	b := []byte{frameVersion, key, 0}
	for _, value := range values {
		switch v := value.(type) {
		case string:
			b = kbin.AppendCompactString(b, v)
		case int32:
			b = kbin.AppendInt32(b, v)
		case uuid:
			b = kbin.AppendUuid(b, v)
		case brokers:
			b = kbin.AppendCompactArrayLen(b, len(v))
			for _, id := range v {
				b = kbin.AppendInt32(b, int32(id))
			}
		}
	}
	return append(b, 0)
}

func encodeTopic(name string) []byte { return encode(2, name, krafttest.TopicID(name)) }

func encodeBatch(offset int, values ...[]byte) []byte {
	spec := commitlog.NoProducerSpec()
	spec.BaseOffset = int64(offset)
	var records []commitlog.Record
	for _, v := range values {
		records = append(records, commitlog.Record{Value: v})
	}
	return must(spec.Encode(records...))
}

// writeLog makes the parts the only segment in dir.
func writeLog(dir string, parts ...[]byte) string {
	check(os.WriteFile(filepath.Join(dir, "00000000000000000000.log"), slices.Concat(parts...), 0o600))
	return dir
}

func TestRecordedMigration(t *testing.T) {
	log := must(Read(t.Context(), recorded, End))
	copied := map[string]int{"TOPIC_RECORD": 3, "PARTITION_RECORD": 5, "CONFIG_RECORD": 5, "CLIENT_QUOTA_RECORD": 5,
		"USER_SCRAM_CREDENTIAL_RECORD": 2, "PRODUCER_IDS_RECORD": 1, "ACCESS_CONTROL_ENTRY_RECORD": 18, "DELEGATION_TOKEN_RECORD": 2}
	if log.State != Migration || log.MetadataVersion != 21 || log.Unknown != nil || !maps.Equal(log.Copied, copied) || log.Records["TOPIC_RECORD"] != 4 {
		t.Errorf("got %+v", log)
	}
	if password, _ := log.Image.Config("broker", "1", krafttest.PasswordKey); password != krafttest.Password {
		t.Errorf("password: %q", password)
	}
	for offset, tree := range map[int64]*zkmeta.Tree{
		log.CopyOffset - 1: zkmeta.NewTree(), log.CopyOffset: recordedTree("before.json"), log.Offset: recordedTree("after.json"),
	} {
		if d := Compare("", must(FromTree(t.Context(), tree)), must(Read(t.Context(), recorded, offset)).Image); d != nil {
			t.Errorf("offset %d: %v", offset, d)
		}
	}
	if _, err := Read(t.Context(), recorded, log.Offset+1); !errors.Is(err, ErrBehind) {
		t.Errorf("past the end: %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Read(ctx, recorded, End); !errors.Is(err, context.Canceled) {
		t.Errorf("canceled: %v", err)
	}
}

// Kafka wrote the checkpoints, so they also check how changes are applied.
func TestCheckpointsEqualReplay(t *testing.T) {
	dir, segments, checkpoints := copyOfRecorded(t)
	check(os.Remove(segments[0].path))
	first := checkpoints[slices.IndexFunc(checkpoints, func(c logFile) bool { return c.offset >= segments[1].offset })]
	for offset := first.offset - 1; offset <= must(Read(t.Context(), recorded, End)).Offset; offset++ {
		want, got := must(Read(t.Context(), recorded, offset)), must(Read(t.Context(), dir, offset))
		if d := Compare("", want.Image, got.Image); d != nil || got.Offset != offset || got.State != want.State {
			t.Errorf("offset %d: %+v, %v", offset, got, d)
		}
	}
	if _, err := Read(t.Context(), dir, first.offset-2); !strings.Contains(fmt.Sprint(err), "no checkpoint") {
		t.Errorf("before the first checkpoint: %v", err)
	}
}

func TestDamagedFiles(t *testing.T) {
	edit := func(f logFile, change func([]byte) []byte) {
		check(os.WriteFile(f.path, change(must(os.ReadFile(f.path))), 0o600))
	}
	for want, damage := range map[string]func(s, c []logFile){
		"are missing":    func(s, _ []logFile) { check(os.Remove(s[1].path)) },
		"is incomplete":  func(s, _ []logFile) { edit(s[0], func(b []byte) []byte { return b[:len(b)-1] }) },
		"wrong checksum": func(s, _ []logFile) { edit(s[0], func(b []byte) []byte { b[70]++; return b }) },
		"in place of 0":  func(s, _ []logFile) { edit(s[0], func(b []byte) []byte { b[7]++; return b }) },
		"no footer": func(s, c []logFile) {
			check(os.Remove(s[0].path))
			edit(c[len(c)-1], func(b []byte) []byte { header, _, _ := commitlog.Next(b); return header })
		},
		"no segment": func(s, _ []logFile) {
			for _, f := range s {
				check(os.Rename(f.path, f.path+".deleted"))
			}
		},
	} {
		dir, segments, checkpoints := copyOfRecorded(t)
		damage(segments, checkpoints)
		if _, err := Read(t.Context(), dir, End); !strings.Contains(fmt.Sprint(err), want) || !strings.Contains(err.Error(), dir) {
			t.Errorf("got %v, want the path and %q", err, want)
		}
	}
}

func TestTornTail(t *testing.T) {
	dir, first, second := t.TempDir(), encodeBatch(0, encodeTopic("a")), encodeBatch(1, encodeTopic("b"))
	for n := range len(second) - 2 { // the last two bytes are zeros anyway
		for _, zeros := range []int{0, 200} {
			log, err := Read(t.Context(), writeLog(dir, first, second[:n], make([]byte, zeros)), End)
			if err != nil || log.Offset != 0 || len(log.Image.topics) != 1 {
				t.Fatalf("%d bytes and %d zeros: %+v, %v", n, zeros, log, err)
			}
		}
	}
	first[len(first)-5]++
	if _, err := Read(t.Context(), writeLog(dir, first, second), End); err == nil {
		t.Error("damage before the last batch was taken for a torn tail")
	}
}

func TestRecordSequences(t *testing.T) {
	a, id := encodeTopic("a"), krafttest.TopicID("a")
	change := encode(5, int32(0), id)
	words := map[string][]byte{
		"a": a, "b": encodeTopic("b"), "b-with-id-of-a": encode(2, "b", id), "remove-a": encode(9, id), "change-a": change,
		"begin": encode(23), "end": encode(24), "abort": encode(25),
		"new-type": encode(99), "new-version": {1, 2, 1}, "new-frame": {2}, "new-tag": slices.Concat(a[:len(a)-1], []byte{1, 9, 1, 7}),
		"null": nil, "short": a[:len(a)-1], "long": slices.Concat(a, []byte{0}),
		"short-tag": slices.Concat(change[:len(change)-1], []byte{1, 1, 1, 7}), "huge-array": {1, 14, 0, 255, 255, 255, 255, 15},
	}
	for sequence, want := range map[string]string{
		"begin a end b":             "[a b] []",
		"begin a abort begin b end": "[b] []",
		"a begin remove-a b":        "[a] []",
		"a b-with-id-of-a":          "[b] []",
		"new-tag":                   "[a] []",
		"new-type a new-frame":      "[a] [frame version 2 type 99 version 0]",
		"new-version change-a b":    "[b] [TOPIC_RECORD version 1]",
		"begin new-type abort":      "[] []",
		"begin begin":               "offset 1: a transaction begins inside another",
		"end":                       "outside a transaction",
		"a remove-a remove-a":       "offset 2: no topic has the id",
		"a begin change-a end":      "has no partition 0",
		"null":                      "not a metadata record",
		"short":                     "malformed TOPIC_RECORD",
		"long":                      "malformed TOPIC_RECORD",
		"short-tag":                 "malformed PARTITION_CHANGE_RECORD",
		"huge-array":                "malformed CLIENT_QUOTA_RECORD",
	} {
		var parts [][]byte
		for i, word := range strings.Fields(sequence) {
			parts = append(parts, encodeBatch(i, words[word]))
		}
		log, err := Read(t.Context(), writeLog(t.TempDir(), parts...), End)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(slices.Sorted(maps.Keys(log.Image.topics)), log.Unknown)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", sequence, got, want)
		}
	}
}

// FuzzRead reads two arbitrary records in a valid batch, followed by arbitrary bytes.
func FuzzRead(f *testing.F) {
	pay, seeded := encodeTopic("pay"), map[byte]int{}
	for _, path := range must(filepath.Glob("testdata/*/*/*.log")) {
		for batch, err := range batches(path) {
			for _, r := range must(must(batch, err).Records()) {
				if seeded[r.Value[1]]++; seeded[r.Value[1]] <= 3 {
					f.Add(r.Value, encode(20), encodeBatch(3, encode(20)))
				}
			}
		}
	}
	if len(seeded) == 0 {
		f.Fatal("no records were found in testdata")
	}
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, first, second, tail []byte) {
		log, err := Read(t.Context(), writeLog(dir, encodeBatch(0, pay, first, second), tail), End)
		if err != nil {
			return
		}
		if d := Compare("", log.Image, log.Image); d != nil || log.Offset < 2 {
			t.Errorf("offset %d, differences from itself: %v", log.Offset, d)
		}
		must(json.Marshal(Compare("", log.Image, newImage())))
	})
}
