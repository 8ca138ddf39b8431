package logscan

import (
	"path/filepath"
	"strings"
	"testing"
)

const sample = `{"scan":1,"broker":1,"max_producer_id":-1,"replicas":[{"topic":"t","partition":0,"start":0,"end":9,"last_epoch":2}],` +
	`"set_aside":[{"name":"t-0.0a-future","kind":"future","topic":"t"}]}`

func TestOpen(t *testing.T) {
	edited := func(old, with string) string { return strings.Replace(sample, old, with, 1) }
	for content, want := range map[string]string{
		sample:                     "",
		"\uFEFF" + sample + "\r\n": "",
		"[sudo] password for kafka: " + sample + "\r\nScanned 1 replica\r\n": "",
		"Password:\r\n" + sample[:50] + "\r\n":                               "is not the whole output of recover scan",
		sample + "\n" + sample:                                               "after top-level value",
		edited(`"broker":1,`, "\n\"broker\":1,"):                             "",
		edited(`"scan":1`, `"scan":1,"revision":2`):                          "entry for the folder",
		edited(`"end":9`, `"end":9,"last_batches":["8:ff","7:ff"]`):          "invalid",
		edited(`"end":9`, `"end":9,"last_batches":["8"]`):                    "not an offset and a checksum",
		edited(`{`, `{"a later field":1,`):                                   "",
		"":                                                                   "is empty, as when recover scan has failed",
		sample[:50]:                                                          "is not the whole output of recover scan",
		sample + sample:                                                      "after top-level value",
		"null":                                                               "lacks one of the fields",
		edited(`"broker":1,`, ""):                                            "lacks one of the fields",
		edited(`"max_producer_id":-1,`, ""):                                  "lacks one of the fields",
		edited(`"scan":1`, `"scan":2`):                                       "from a later release",
		edited(`"end":9,`, ""):                                               `entry for "t-0" is incomplete`,
		edited(`"end":9`, `"end":null`):                                      `entry for "t-0" is incomplete`,
		edited(`,"last_epoch":2`, ""):                                        `entry for "t-0" is incomplete`,
		edited(`"start":0`, `"start":10`):                                    "invalid",
		edited(`"t"`, `"../t"`):                                              "invalid",
		edited(`"t"`, `"t","topic_id":"x"`):                                  "invalid",
		edited(`"t-0.0a-future"`, `""`):                                      "entry for the folder",
		edited(`"kind":"future"`, `"kind":""`):                               "entry for the folder",
		edited(`[{`, `[{"topic":"t","partition":0,"start":0,"end":1,"last_epoch":2},{`): "repeated",
	} {
		path := filepath.Join(files{"b.json": content}.write(t, t.TempDir()), "b.json")
		s, err := Open(path)
		if want == "" && (err != nil || s.Replicas[0].End != 9) || want != "" && (err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), path)) {
			t.Errorf("%s: want %q: %v", content, want, err)
		}
	}
}
